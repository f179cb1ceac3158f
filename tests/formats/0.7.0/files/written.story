{"schema":"raftctl.story/v1","title":"A late report","from":"logs","clock":"us","nodes":["s1","s2"],"began":"2026-12-18T00:42:01Z","witness":false}
{"t":0,"is":"state","n":"s1","all":true,"up":true,"role":"candidate","term":1,"vote":"s1"}
{"t":900,"is":"sent","n":"s1","to":"s2","m":"1","term":1,"says":"Vote asked=1"}
{"t":1900,"is":"got","n":"s2","m":"1"}
{"t":3000,"is":"event","n":"s1","what":"became-leader","says":"became leader in term 1 with 2 votes","term":1}
{"t":3000,"is":"event","n":"s2","what":"vote-granted","says":"voted for s1 in term 1","term":1,"late_us":1000}
