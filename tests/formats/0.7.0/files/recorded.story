{"schema":"raftctl.story/v1","title":"formats","from":"cluster","clock":"us","nodes":["n1","n2","n3"],"without":[],"began":"2027-01-10T10:02:01.118294Z"}
{"t":0,"is":"event","n":"n2","what":"started","says":"started in term 1 with the log up to 1@1","term":1,"seq":1,"event":{"started":{"term":1,"last":1,"last_term":1}}}
{"t":0,"is":"state","n":"n2","up":true,"role":"follower","term":1,"leader":"","cut":[],"deaf":[],"slow":[],"late_ms":0,"loss_per_million":0,"disk_ms":0}
{"t":7847,"is":"event","n":"n3","what":"started","says":"started in term 1 with the log up to 1@1","term":1,"seq":1,"event":{"started":{"term":1,"last":1,"last_term":1}}}
{"t":7847,"is":"state","n":"n3","up":true,"role":"follower","term":1,"leader":"","cut":[],"deaf":[],"slow":[],"late_ms":0,"loss_per_million":0,"disk_ms":0}
{"t":8255,"is":"event","n":"n1","what":"started","says":"started in term 1 with the log up to 1@1","term":1,"seq":1,"event":{"started":{"term":1,"last":1,"last_term":1}}}
{"t":8255,"is":"state","n":"n1","up":true,"role":"follower","term":1,"leader":"","cut":[],"deaf":[],"slow":[],"late_ms":0,"loss_per_million":0,"disk_ms":0}
{"t":20821,"is":"event","n":"n1","what":"became-pre-candidate","says":"became pre-candidate in term 1 because its election timeout (13 ms) passed","rule":"R12","term":1,"seq":2,"event":{"became-pre-candidate":{"term":1,"reason":{"election-timeout":{"after_ms":13}}}}}
{"t":20821,"is":"state","n":"n1","role":"pre-candidate"}
{"t":27507,"is":"event","n":"n2","what":"peer-connected","says":"is connected to n3","term":1,"seq":2,"event":{"peer-connected":{"peer":"n3"}}}
{"t":31595,"is":"event","n":"n3","what":"peer-connected","says":"is connected to n2","term":1,"seq":2,"event":{"peer-connected":{"peer":"n2"}}}
{"t":40995,"is":"event","n":"n2","what":"peer-connected","says":"is connected to n1","term":1,"seq":3,"event":{"peer-connected":{"peer":"n1"}}}
{"t":42786,"is":"event","n":"n3","what":"peer-connected","says":"is connected to n1","term":1,"seq":3,"event":{"peer-connected":{"peer":"n1"}}}
{"t":45087,"is":"event","n":"n1","what":"peer-connected","says":"is connected to n2","term":1,"seq":3,"event":{"peer-connected":{"peer":"n2"}}}
{"t":45136,"is":"event","n":"n1","what":"peer-connected","says":"is connected to n3","term":1,"seq":4,"event":{"peer-connected":{"peer":"n3"}}}
{"t":57127,"is":"event","n":"n1","what":"became-pre-candidate","says":"became pre-candidate in term 1 because its election timeout (12 ms) passed","rule":"R12","term":1,"seq":5,"event":{"became-pre-candidate":{"term":1,"reason":{"election-timeout":{"after_ms":12}}}}}
{"t":57829,"is":"event","n":"n1","what":"became-candidate","says":"became candidate in term 2 because a quorum promised its votes","rule":"R19","term":2,"seq":6,"event":{"became-candidate":{"term":2,"reason":"pre-votes-won"}}}
{"t":57829,"is":"state","n":"n1","role":"candidate","term":2,"vote":"n1"}
{"t":65401,"is":"event","n":"n2","what":"became-follower","says":"became follower in term 2 because n1 is in a higher term","rule":"R7","term":2,"seq":4,"event":{"became-follower":{"term":2,"leader":null,"reason":{"higher-term":{"from":"n1"}}}}}
{"t":65401,"is":"state","n":"n2","term":2}
{"t":65401,"is":"event","n":"n2","what":"vote-granted","says":"granted vote to n1 for term 2","rule":"R16","term":2,"seq":5,"event":{"vote-granted":{"pre":false,"to":"n1","asked":2}}}
{"t":65401,"is":"state","n":"n2","vote":"n1"}
{"t":67285,"is":"event","n":"n3","what":"became-follower","says":"became follower in term 2 because n1 is in a higher term","rule":"R7","term":2,"seq":4,"event":{"became-follower":{"term":2,"leader":null,"reason":{"higher-term":{"from":"n1"}}}}}
{"t":67285,"is":"state","n":"n3","term":2}
{"t":67285,"is":"event","n":"n3","what":"vote-granted","says":"granted vote to n1 for term 2","rule":"R16","term":2,"seq":5,"event":{"vote-granted":{"pre":false,"to":"n1","asked":2}}}
{"t":67285,"is":"state","n":"n3","vote":"n1"}
{"t":69139,"is":"event","n":"n1","what":"became-leader","says":"became leader in term 2 with 2 votes","rule":"R25","term":2,"seq":7,"event":{"became-leader":{"term":2,"votes":2}}}
{"t":69139,"is":"state","n":"n1","role":"leader","leader":"n1"}
{"t":69392,"is":"event","n":"n3","what":"leader-known","says":"follows n1 in term 2","term":2,"seq":6,"event":{"leader-known":{"term":2,"leader":"n1"}}}
{"t":69392,"is":"state","n":"n3","leader":"n1"}
{"t":69654,"is":"event","n":"n2","what":"leader-known","says":"follows n1 in term 2","term":2,"seq":6,"event":{"leader-known":{"term":2,"leader":"n1"}}}
{"t":69654,"is":"state","n":"n2","leader":"n1"}
{"t":173110,"is":"event","n":"n1","what":"config-effective","says":"configuration at 11 in force: voters (n1 n2 n3)","rule":"R71","term":2,"index":11,"seq":8,"event":{"config-effective":{"at":11,"config":{"voters":["n1","n2","n3"]}}}}
{"t":173516,"is":"event","n":"n2","what":"config-effective","says":"configuration at 11 in force: voters (n1 n2 n3)","rule":"R71","term":2,"index":11,"seq":7,"event":{"config-effective":{"at":11,"config":{"voters":["n1","n2","n3"]}}}}
{"t":173918,"is":"event","n":"n3","what":"config-effective","says":"configuration at 11 in force: voters (n1 n2 n3)","rule":"R71","term":2,"index":11,"seq":7,"event":{"config-effective":{"at":11,"config":{"voters":["n1","n2","n3"]}}}}
{"t":275311,"is":"event","n":"n1","what":"config-effective","says":"configuration at 14 in force: voters (n1 n2 n3)","rule":"R71","term":2,"index":14,"seq":9,"event":{"config-effective":{"at":14,"config":{"voters":["n1","n2","n3"]}}}}
{"t":276017,"is":"event","n":"n2","what":"config-effective","says":"configuration at 14 in force: voters (n1 n2 n3)","rule":"R71","term":2,"index":14,"seq":8,"event":{"config-effective":{"at":14,"config":{"voters":["n1","n2","n3"]}}}}
{"t":276478,"is":"event","n":"n3","what":"config-effective","says":"configuration at 14 in force: voters (n1 n2 n3)","rule":"R71","term":2,"index":14,"seq":8,"event":{"config-effective":{"at":14,"config":{"voters":["n1","n2","n3"]}}}}
{"t":1625844,"is":"event","n":"n3","what":"program-stuck","says":"the program does not get beyond call 18: exit status: 0","rule":"R138","term":2,"seq":9,"event":{"program-stuck":{"call":18,"reason":"exit status: 0"}}}
{"t":1644587,"is":"event","n":"n2","what":"program-stuck","says":"the program does not get beyond call 18: exit status: 0","rule":"R138","term":2,"seq":9,"event":{"program-stuck":{"call":18,"reason":"exit status: 0"}}}
{"t":1764466,"is":"event","n":"n1","what":"program-stuck","says":"the program does not get beyond call 18: exit status: 0","rule":"R138","term":2,"seq":10,"event":{"program-stuck":{"call":18,"reason":"exit status: 0"}}}
{"t":1767175,"is":"event","n":"n1","what":"call-skipped","says":"call 18 is skipped on all nodes: exit status: 0","rule":"R138","term":2,"seq":11,"event":{"call-skipped":{"call":18,"reason":"exit status: 0"}}}
{"t":1771065,"is":"event","n":"n3","what":"call-skipped","says":"call 18 is skipped on all nodes: exit status: 0","rule":"R138","term":2,"seq":10,"event":{"call-skipped":{"call":18,"reason":"exit status: 0"}}}
{"t":1772190,"is":"event","n":"n2","what":"call-skipped","says":"call 18 is skipped on all nodes: exit status: 0","rule":"R138","term":2,"seq":10,"event":{"call-skipped":{"call":18,"reason":"exit status: 0"}}}
{"t":1776041,"is":"event","n":"n1","what":"snapshot-failed","says":"snapshot failed: it cannot be written: the program did not save its state: the program is being started","rule":"R85","term":2,"seq":12,"event":{"snapshot-failed":{"reason":"it cannot be written: the program did not save its state: the program is being started"}}}
{"t":3116692,"is":"event","n":"n1","what":"config-effective","says":"configuration at 34 in force: voters (n1 n2 n3)","rule":"R71","term":2,"index":34,"seq":13,"event":{"config-effective":{"at":34,"config":{"voters":["n1","n2","n3"]}}}}
{"t":3117373,"is":"event","n":"n2","what":"config-effective","says":"configuration at 34 in force: voters (n1 n2 n3)","rule":"R71","term":2,"index":34,"seq":11,"event":{"config-effective":{"at":34,"config":{"voters":["n1","n2","n3"]}}}}
{"t":3117533,"is":"event","n":"n3","what":"config-effective","says":"configuration at 34 in force: voters (n1 n2 n3)","rule":"R71","term":2,"index":34,"seq":11,"event":{"config-effective":{"at":34,"config":{"voters":["n1","n2","n3"]}}}}
{"t":3185535,"is":"event","n":"n1","what":"config-effective","says":"configuration at 35 in force: voters (n1 n2 n3)","rule":"R71","term":2,"index":35,"seq":14,"event":{"config-effective":{"at":35,"config":{"voters":["n1","n2","n3"]}}}}
{"t":3185954,"is":"event","n":"n2","what":"config-effective","says":"configuration at 35 in force: voters (n1 n2 n3)","rule":"R71","term":2,"index":35,"seq":12,"event":{"config-effective":{"at":35,"config":{"voters":["n1","n2","n3"]}}}}
{"t":3186163,"is":"event","n":"n3","what":"config-effective","says":"configuration at 35 in force: voters (n1 n2 n3)","rule":"R71","term":2,"index":35,"seq":12,"event":{"config-effective":{"at":35,"config":{"voters":["n1","n2","n3"]}}}}
{"t":3951615,"is":"event","n":"n3","what":"snapshot-taken","says":"took a snapshot that ends at 35@2","rule":"R83","term":2,"index":35,"seq":13,"event":{"snapshot-taken":{"last":{"term":2,"index":35}}}}
{"t":3985049,"is":"state","n":"n3","runs":[[1,1],[35,2]],"first":1,"durable":35,"commit":35,"applied":35,"patience_ms":626}
{"t":3985147,"is":"state","n":"n1","runs":[[1,1],[35,2]],"first":1,"durable":35,"commit":35,"applied":35}
{"t":3985213,"is":"state","n":"n2","runs":[[1,1],[35,2]],"first":1,"durable":35,"commit":35,"applied":35,"patience_ms":611}
