{"schema":"raftctl.story/v1","title":"Figure 8","from":"script","clock":"steps","nodes":["n1","n2","n3","n4","n5"],"without":[],"about":["R47"],"command":"raftctl view figure_8"}
{"t":10000,"is":"say","says":"An entry lies on a majority of the nodes, and is lost all the same. So counting copies is not enough."}
{"t":20000,"is":"say","says":"(a) n1 leads term 2. Its first entry reaches n2 alone, and then n1 dies."}
{"t":30000,"is":"state","n":"n1","up":true,"role":"follower","term":1,"vote":"","leader":"","runs":[[1,1]],"first":1,"durable":1,"commit":0,"applied":0,"cut":[]}
{"t":30000,"is":"state","n":"n2","up":false,"cut":[]}
{"t":30000,"is":"state","n":"n3","up":false,"cut":[]}
{"t":30000,"is":"state","n":"n4","up":false,"cut":[]}
{"t":30000,"is":"state","n":"n5","up":false,"cut":[]}
{"t":30000,"is":"state","n":"n2","up":true,"role":"follower","term":1,"vote":"","leader":"","runs":[[1,1]],"first":1,"durable":1,"commit":0,"applied":0}
{"t":30000,"is":"state","n":"n3","up":true,"role":"follower","term":1,"vote":"","leader":"","runs":[[1,1]],"first":1,"durable":1,"commit":0,"applied":0}
{"t":30000,"is":"state","n":"n4","up":true,"role":"follower","term":1,"vote":"","leader":"","runs":[[1,1]],"first":1,"durable":1,"commit":0,"applied":0}
{"t":30000,"is":"state","n":"n5","up":true,"role":"follower","term":1,"vote":"","leader":"","runs":[[1,1]],"first":1,"durable":1,"commit":0,"applied":0}
{"t":30000,"is":"event","n":"n1","what":"became-candidate","says":"became candidate in term 2 because it was told to","term":2,"event":{"became-candidate":{"term":2,"reason":"asked"}}}
{"t":30000,"is":"sent","n":"n1","to":"n2","m":"caf20c98","term":2,"says":"Vote asked=2 last=1@1"}
{"t":30000,"is":"sent","n":"n1","to":"n3","m":"0d74f78b","term":2,"says":"Vote asked=2 last=1@1"}
{"t":30000,"is":"sent","n":"n1","to":"n4","m":"2c0f91d9","term":2,"says":"Vote asked=2 last=1@1"}
{"t":30000,"is":"sent","n":"n1","to":"n5","m":"512e6c0a","term":2,"says":"Vote asked=2 last=1@1"}
{"t":30000,"is":"state","n":"n1","role":"candidate","term":2,"vote":"n1"}
{"t":41000,"is":"got","n":"n2","m":"caf20c98"}
{"t":41000,"is":"event","n":"n2","what":"became-follower","says":"became follower in term 2 because n1 is in a higher term","rule":"R7","term":2,"event":{"became-follower":{"term":2,"leader":null,"reason":{"higher-term":{"from":"n1"}}}}}
{"t":41000,"is":"event","n":"n2","what":"vote-granted","says":"granted vote to n1 for term 2","rule":"R16","term":2,"event":{"vote-granted":{"pre":false,"to":"n1","asked":2}}}
{"t":41000,"is":"sent","n":"n2","to":"n1","m":"88f5a9ff","term":2,"says":"VoteGrant asked=2"}
{"t":41000,"is":"state","n":"n2","term":2,"vote":"n1"}
{"t":42000,"is":"got","n":"n3","m":"0d74f78b"}
{"t":42000,"is":"event","n":"n3","what":"became-follower","says":"became follower in term 2 because n1 is in a higher term","rule":"R7","term":2,"event":{"became-follower":{"term":2,"leader":null,"reason":{"higher-term":{"from":"n1"}}}}}
{"t":42000,"is":"event","n":"n3","what":"vote-granted","says":"granted vote to n1 for term 2","rule":"R16","term":2,"event":{"vote-granted":{"pre":false,"to":"n1","asked":2}}}
{"t":42000,"is":"sent","n":"n3","to":"n1","m":"7ddfb7d9","term":2,"says":"VoteGrant asked=2"}
{"t":42000,"is":"state","n":"n3","term":2,"vote":"n1"}
{"t":43000,"is":"got","n":"n4","m":"2c0f91d9"}
{"t":43000,"is":"event","n":"n4","what":"became-follower","says":"became follower in term 2 because n1 is in a higher term","rule":"R7","term":2,"event":{"became-follower":{"term":2,"leader":null,"reason":{"higher-term":{"from":"n1"}}}}}
{"t":43000,"is":"event","n":"n4","what":"vote-granted","says":"granted vote to n1 for term 2","rule":"R16","term":2,"event":{"vote-granted":{"pre":false,"to":"n1","asked":2}}}
{"t":43000,"is":"sent","n":"n4","to":"n1","m":"ff24152b","term":2,"says":"VoteGrant asked=2"}
{"t":43000,"is":"state","n":"n4","term":2,"vote":"n1"}
{"t":44000,"is":"got","n":"n5","m":"512e6c0a"}
{"t":44000,"is":"event","n":"n5","what":"became-follower","says":"became follower in term 2 because n1 is in a higher term","rule":"R7","term":2,"event":{"became-follower":{"term":2,"leader":null,"reason":{"higher-term":{"from":"n1"}}}}}
{"t":44000,"is":"event","n":"n5","what":"vote-granted","says":"granted vote to n1 for term 2","rule":"R16","term":2,"event":{"vote-granted":{"pre":false,"to":"n1","asked":2}}}
{"t":44000,"is":"sent","n":"n5","to":"n1","m":"47422183","term":2,"says":"VoteGrant asked=2"}
{"t":44000,"is":"state","n":"n5","term":2,"vote":"n1"}
{"t":51000,"is":"got","n":"n1","m":"88f5a9ff"}
{"t":52000,"is":"got","n":"n1","m":"7ddfb7d9"}
{"t":52000,"is":"event","n":"n1","what":"became-leader","says":"became leader in term 2 with 3 votes","rule":"R25","term":2,"event":{"became-leader":{"term":2,"votes":3}}}
{"t":52000,"is":"sent","n":"n1","to":"n2","m":"0563d91e","term":2,"says":"Append base=1@1 [2@2] commit=0"}
{"t":52000,"is":"sent","n":"n1","to":"n3","m":"62bca551","term":2,"says":"Append base=1@1 [2@2] commit=0"}
{"t":52000,"is":"sent","n":"n1","to":"n4","m":"28e17fca","term":2,"says":"Append base=1@1 [2@2] commit=0"}
{"t":52000,"is":"sent","n":"n1","to":"n5","m":"a37bf888","term":2,"says":"Append base=1@1 [2@2] commit=0"}
{"t":52000,"is":"state","n":"n1","role":"leader","leader":"n1","runs":[[1,1],[2,2]],"durable":2}
{"t":53000,"is":"got","n":"n1","m":"ff24152b"}
{"t":54000,"is":"got","n":"n1","m":"47422183"}
{"t":60000,"is":"lost","n":"n3","m":"62bca551","because":"chance"}
{"t":60000,"is":"lost","n":"n4","m":"28e17fca","because":"chance"}
{"t":60000,"is":"lost","n":"n5","m":"a37bf888","because":"chance"}
{"t":71000,"is":"got","n":"n2","m":"0563d91e"}
{"t":71000,"is":"event","n":"n2","what":"leader-known","says":"follows n1 in term 2","term":2,"event":{"leader-known":{"term":2,"leader":"n1"}}}
{"t":71000,"is":"sent","n":"n2","to":"n1","m":"97d47bc6","term":2,"says":"AppendAck 2"}
{"t":71000,"is":"state","n":"n2","leader":"n1","runs":[[1,1],[2,2]],"durable":2}
{"t":81000,"is":"got","n":"n1","m":"97d47bc6"}
{"t":81000,"is":"event","n":"n1","what":"peer-state","says":"peer n2: probe to replicate, it acknowledged","rule":"R37","event":{"peer-state":{"peer":"n2","from":"probe","to":"replicate","reason":"it acknowledged"}}}
{"t":90000,"is":"fault","n":"n1","what":"kill","says":"was killed","command":"raftctl cluster kill n1"}
{"t":90000,"is":"state","n":"n1","up":false}
{"t":100000,"is":"say","says":"(b) n5 wins term 3 with n3 and n4, writes an entry of its own, and dies before anybody hears of it."}
{"t":110000,"is":"event","n":"n5","what":"became-candidate","says":"became candidate in term 3 because it was told to","term":3,"event":{"became-candidate":{"term":3,"reason":"asked"}}}
{"t":110000,"is":"sent","n":"n5","to":"n1","m":"0862c4fe","term":3,"says":"Vote asked=3 last=1@1"}
{"t":110000,"is":"sent","n":"n5","to":"n2","m":"5c58d2bc","term":3,"says":"Vote asked=3 last=1@1"}
{"t":110000,"is":"sent","n":"n5","to":"n3","m":"6dc0c2f0","term":3,"says":"Vote asked=3 last=1@1"}
{"t":110000,"is":"sent","n":"n5","to":"n4","m":"76720ce0","term":3,"says":"Vote asked=3 last=1@1"}
{"t":110000,"is":"state","n":"n5","role":"candidate","term":3,"vote":"n5"}
{"t":121000,"is":"got","n":"n2","m":"5c58d2bc"}
{"t":121000,"is":"event","n":"n2","what":"became-follower","says":"became follower in term 3 because n5 is in a higher term","rule":"R7","term":3,"event":{"became-follower":{"term":3,"leader":null,"reason":{"higher-term":{"from":"n5"}}}}}
{"t":121000,"is":"event","n":"n2","what":"vote-refused","says":"refused vote to n5 for term 3: own log ends later, at 2@2","rule":"R16","term":3,"event":{"vote-refused":{"pre":false,"to":"n5","asked":3,"reason":{"log-behind":{"mine":{"term":2,"index":2}}}}}}
{"t":121000,"is":"sent","n":"n2","to":"n5","m":"297328b4","term":3,"says":"VoteRefuse asked=3: own log ends later, at 2@2"}
{"t":121000,"is":"state","n":"n2","term":3,"vote":"","leader":""}
{"t":122000,"is":"got","n":"n3","m":"6dc0c2f0"}
{"t":122000,"is":"event","n":"n3","what":"became-follower","says":"became follower in term 3 because n5 is in a higher term","rule":"R7","term":3,"event":{"became-follower":{"term":3,"leader":null,"reason":{"higher-term":{"from":"n5"}}}}}
{"t":122000,"is":"event","n":"n3","what":"vote-granted","says":"granted vote to n5 for term 3","rule":"R16","term":3,"event":{"vote-granted":{"pre":false,"to":"n5","asked":3}}}
{"t":122000,"is":"sent","n":"n3","to":"n5","m":"a393611c","term":3,"says":"VoteGrant asked=3"}
{"t":122000,"is":"state","n":"n3","term":3,"vote":"n5"}
{"t":123000,"is":"got","n":"n4","m":"76720ce0"}
{"t":123000,"is":"event","n":"n4","what":"became-follower","says":"became follower in term 3 because n5 is in a higher term","rule":"R7","term":3,"event":{"became-follower":{"term":3,"leader":null,"reason":{"higher-term":{"from":"n5"}}}}}
{"t":123000,"is":"event","n":"n4","what":"vote-granted","says":"granted vote to n5 for term 3","rule":"R16","term":3,"event":{"vote-granted":{"pre":false,"to":"n5","asked":3}}}
{"t":123000,"is":"sent","n":"n4","to":"n5","m":"59486f7c","term":3,"says":"VoteGrant asked=3"}
{"t":123000,"is":"state","n":"n4","term":3,"vote":"n5"}
{"t":131000,"is":"got","n":"n5","m":"297328b4"}
{"t":132000,"is":"got","n":"n5","m":"a393611c"}
{"t":133000,"is":"got","n":"n5","m":"59486f7c"}
{"t":133000,"is":"event","n":"n5","what":"became-leader","says":"became leader in term 3 with 3 votes","rule":"R25","term":3,"event":{"became-leader":{"term":3,"votes":3}}}
{"t":133000,"is":"sent","n":"n5","to":"n1","m":"389969b0","term":3,"says":"Append base=1@1 [2@3] commit=0"}
{"t":133000,"is":"sent","n":"n5","to":"n2","m":"c039db88","term":3,"says":"Append base=1@1 [2@3] commit=0"}
{"t":133000,"is":"sent","n":"n5","to":"n3","m":"f0a58b99","term":3,"says":"Append base=1@1 [2@3] commit=0"}
{"t":133000,"is":"sent","n":"n5","to":"n4","m":"5d108aa7","term":3,"says":"Append base=1@1 [2@3] commit=0"}
{"t":133000,"is":"state","n":"n5","role":"leader","leader":"n5","runs":[[1,1],[2,3]],"durable":2}
{"t":140000,"is":"lost","n":"n2","m":"c039db88","because":"chance"}
{"t":140000,"is":"lost","n":"n3","m":"f0a58b99","because":"chance"}
{"t":140000,"is":"lost","n":"n4","m":"5d108aa7","because":"chance"}
{"t":150000,"is":"fault","n":"n5","what":"kill","says":"was killed","command":"raftctl cluster kill n5"}
{"t":150000,"is":"state","n":"n5","up":false}
{"t":160000,"is":"say","says":"(c) n1 is back and wins term 4. It goes on copying its old entry. Count the nodes that hold it."}
{"t":170000,"is":"fault","n":"n1","what":"start","says":"started again","command":"raftctl cluster start n1"}
{"t":170000,"is":"state","n":"n1","up":true,"role":"follower","leader":""}
{"t":181000,"is":"got","n":"n1","m":"0862c4fe"}
{"t":181000,"is":"event","n":"n1","what":"became-follower","says":"became follower in term 3 because n5 is in a higher term","rule":"R7","term":3,"event":{"became-follower":{"term":3,"leader":null,"reason":{"higher-term":{"from":"n5"}}}}}
{"t":181000,"is":"event","n":"n1","what":"vote-refused","says":"refused vote to n5 for term 3: own log ends later, at 2@2","rule":"R16","term":3,"event":{"vote-refused":{"pre":false,"to":"n5","asked":3,"reason":{"log-behind":{"mine":{"term":2,"index":2}}}}}}
{"t":181000,"is":"sent","n":"n1","to":"n5","m":"f4d3480b","term":3,"says":"VoteRefuse asked=3: own log ends later, at 2@2"}
{"t":181000,"is":"state","n":"n1","term":3,"vote":""}
{"t":190000,"is":"lost","n":"n1","m":"389969b0","because":"chance"}
{"t":200000,"is":"lost","n":"n5","m":"f4d3480b","because":"chance"}
{"t":210000,"is":"event","n":"n1","what":"became-candidate","says":"became candidate in term 4 because it was told to","term":4,"event":{"became-candidate":{"term":4,"reason":"asked"}}}
{"t":210000,"is":"sent","n":"n1","to":"n2","m":"92a0b44a","term":4,"says":"Vote asked=4 last=2@2"}
{"t":210000,"is":"sent","n":"n1","to":"n3","m":"d7e01364","term":4,"says":"Vote asked=4 last=2@2"}
{"t":210000,"is":"sent","n":"n1","to":"n4","m":"2e5ba84d","term":4,"says":"Vote asked=4 last=2@2"}
{"t":210000,"is":"sent","n":"n1","to":"n5","m":"1e0aee19","term":4,"says":"Vote asked=4 last=2@2"}
{"t":210000,"is":"state","n":"n1","role":"candidate","term":4,"vote":"n1"}
{"t":221000,"is":"got","n":"n2","m":"92a0b44a"}
{"t":221000,"is":"event","n":"n2","what":"became-follower","says":"became follower in term 4 because n1 is in a higher term","rule":"R7","term":4,"event":{"became-follower":{"term":4,"leader":null,"reason":{"higher-term":{"from":"n1"}}}}}
{"t":221000,"is":"event","n":"n2","what":"vote-granted","says":"granted vote to n1 for term 4","rule":"R16","term":4,"event":{"vote-granted":{"pre":false,"to":"n1","asked":4}}}
{"t":221000,"is":"sent","n":"n2","to":"n1","m":"fb7ad393","term":4,"says":"VoteGrant asked=4"}
{"t":221000,"is":"state","n":"n2","term":4,"vote":"n1"}
{"t":222000,"is":"got","n":"n3","m":"d7e01364"}
{"t":222000,"is":"event","n":"n3","what":"became-follower","says":"became follower in term 4 because n1 is in a higher term","rule":"R7","term":4,"event":{"became-follower":{"term":4,"leader":null,"reason":{"higher-term":{"from":"n1"}}}}}
{"t":222000,"is":"event","n":"n3","what":"vote-granted","says":"granted vote to n1 for term 4","rule":"R16","term":4,"event":{"vote-granted":{"pre":false,"to":"n1","asked":4}}}
{"t":222000,"is":"sent","n":"n3","to":"n1","m":"395de4fa","term":4,"says":"VoteGrant asked=4"}
{"t":222000,"is":"state","n":"n3","term":4,"vote":"n1"}
{"t":223000,"is":"got","n":"n4","m":"2e5ba84d"}
{"t":223000,"is":"event","n":"n4","what":"became-follower","says":"became follower in term 4 because n1 is in a higher term","rule":"R7","term":4,"event":{"became-follower":{"term":4,"leader":null,"reason":{"higher-term":{"from":"n1"}}}}}
{"t":223000,"is":"event","n":"n4","what":"vote-granted","says":"granted vote to n1 for term 4","rule":"R16","term":4,"event":{"vote-granted":{"pre":false,"to":"n1","asked":4}}}
{"t":223000,"is":"sent","n":"n4","to":"n1","m":"fbc257ac","term":4,"says":"VoteGrant asked=4"}
{"t":223000,"is":"state","n":"n4","term":4,"vote":"n1"}
{"t":231000,"is":"got","n":"n1","m":"fb7ad393"}
{"t":232000,"is":"got","n":"n1","m":"395de4fa"}
{"t":232000,"is":"event","n":"n1","what":"became-leader","says":"became leader in term 4 with 3 votes","rule":"R25","term":4,"event":{"became-leader":{"term":4,"votes":3}}}
{"t":232000,"is":"sent","n":"n1","to":"n2","m":"8d3565f9","term":4,"says":"Append base=2@2 [3@4] commit=0"}
{"t":232000,"is":"sent","n":"n1","to":"n3","m":"bb77f3ed","term":4,"says":"Append base=2@2 [3@4] commit=0"}
{"t":232000,"is":"sent","n":"n1","to":"n4","m":"37c5dea3","term":4,"says":"Append base=2@2 [3@4] commit=0"}
{"t":232000,"is":"sent","n":"n1","to":"n5","m":"10035160","term":4,"says":"Append base=2@2 [3@4] commit=0"}
{"t":232000,"is":"state","n":"n1","role":"leader","leader":"n1","runs":[[1,1],[2,2],[3,4]],"durable":3}
{"t":233000,"is":"got","n":"n1","m":"fbc257ac"}
{"t":240000,"is":"lost","n":"n2","m":"8d3565f9","because":"chance"}
{"t":251000,"is":"got","n":"n3","m":"bb77f3ed"}
{"t":251000,"is":"event","n":"n3","what":"leader-known","says":"follows n1 in term 4","term":4,"event":{"leader-known":{"term":4,"leader":"n1"}}}
{"t":251000,"is":"sent","n":"n3","to":"n1","m":"d10dfc5a","term":4,"says":"AppendReject 2 hint=1@1"}
{"t":251000,"is":"state","n":"n3","leader":"n1"}
{"t":252000,"is":"got","n":"n4","m":"37c5dea3"}
{"t":252000,"is":"event","n":"n4","what":"leader-known","says":"follows n1 in term 4","term":4,"event":{"leader-known":{"term":4,"leader":"n1"}}}
{"t":252000,"is":"sent","n":"n4","to":"n1","m":"326cc253","term":4,"says":"AppendReject 2 hint=1@1"}
{"t":252000,"is":"state","n":"n4","leader":"n1"}
{"t":261000,"is":"got","n":"n1","m":"d10dfc5a"}
{"t":261000,"is":"sent","n":"n1","to":"n3","m":"d677669b","term":4,"says":"Append base=1@1 [2@2] commit=0"}
{"t":262000,"is":"got","n":"n1","m":"326cc253"}
{"t":262000,"is":"sent","n":"n1","to":"n4","m":"bf241ae3","term":4,"says":"Append base=1@1 [2@2] commit=0"}
{"t":271000,"is":"got","n":"n3","m":"d677669b"}
{"t":271000,"is":"sent","n":"n3","to":"n1","m":"99d4ad9c","term":4,"says":"AppendAck 2"}
{"t":271000,"is":"state","n":"n3","runs":[[1,1],[2,2]],"durable":2}
{"t":272000,"is":"got","n":"n4","m":"bf241ae3"}
{"t":272000,"is":"sent","n":"n4","to":"n1","m":"56d3f4a9","term":4,"says":"AppendAck 2"}
{"t":272000,"is":"state","n":"n4","runs":[[1,1],[2,2]],"durable":2}
{"t":281000,"is":"got","n":"n1","m":"99d4ad9c"}
{"t":281000,"is":"event","n":"n1","what":"peer-state","says":"peer n3: probe to replicate, it acknowledged","rule":"R37","event":{"peer-state":{"peer":"n3","from":"probe","to":"replicate","reason":"it acknowledged"}}}
{"t":281000,"is":"sent","n":"n1","to":"n3","m":"bb77f3ed","term":4,"says":"Append base=2@2 [3@4] commit=0"}
{"t":282000,"is":"got","n":"n1","m":"56d3f4a9"}
{"t":282000,"is":"event","n":"n1","what":"peer-state","says":"peer n4: probe to replicate, it acknowledged","rule":"R37","event":{"peer-state":{"peer":"n4","from":"probe","to":"replicate","reason":"it acknowledged"}}}
{"t":282000,"is":"sent","n":"n1","to":"n4","m":"37c5dea3","term":4,"says":"Append base=2@2 [3@4] commit=0"}
{"t":290000,"is":"lost","n":"n3","m":"bb77f3ed","because":"chance"}
{"t":290000,"is":"lost","n":"n4","m":"37c5dea3","because":"chance"}
{"t":300000,"is":"ask","says":"Four disks of five hold entry 2 of term 2, and n1 knows of three. May n1 call it committed?","answers":[{"says":"Yes: that is a majority."},{"says":"Not yet: somebody without it may still win.","right":true},{"says":"Yes, because n1 leads."}],"then":"Watch n5."}
{"t":310000,"is":"say","says":"(d) n1 dies again. n5 comes back, and its last entry is newer than those of the others: it may win."}
{"t":320000,"is":"fault","n":"n1","what":"kill","says":"was killed","command":"raftctl cluster kill n1"}
{"t":320000,"is":"state","n":"n1","up":false}
{"t":330000,"is":"fault","n":"n5","what":"start","says":"started again","command":"raftctl cluster start n5"}
{"t":330000,"is":"state","n":"n5","up":true,"role":"follower","leader":""}
{"t":341000,"is":"got","n":"n5","m":"1e0aee19"}
{"t":341000,"is":"event","n":"n5","what":"became-follower","says":"became follower in term 4 because n1 is in a higher term","rule":"R7","term":4,"event":{"became-follower":{"term":4,"leader":null,"reason":{"higher-term":{"from":"n1"}}}}}
{"t":341000,"is":"event","n":"n5","what":"vote-refused","says":"refused vote to n1 for term 4: own log ends later, at 2@3","rule":"R16","term":4,"event":{"vote-refused":{"pre":false,"to":"n1","asked":4,"reason":{"log-behind":{"mine":{"term":3,"index":2}}}}}}
{"t":341000,"is":"sent","n":"n5","to":"n1","m":"0410544f","term":4,"says":"VoteRefuse asked=4: own log ends later, at 2@3"}
{"t":341000,"is":"state","n":"n5","term":4,"vote":""}
{"t":350000,"is":"lost","n":"n5","m":"10035160","because":"chance"}
{"t":360000,"is":"event","n":"n5","what":"became-candidate","says":"became candidate in term 5 because it was told to","term":5,"event":{"became-candidate":{"term":5,"reason":"asked"}}}
{"t":360000,"is":"sent","n":"n5","to":"n1","m":"e7ae9beb","term":5,"says":"Vote asked=5 last=2@3"}
{"t":360000,"is":"sent","n":"n5","to":"n2","m":"1fbd3b2f","term":5,"says":"Vote asked=5 last=2@3"}
{"t":360000,"is":"sent","n":"n5","to":"n3","m":"a10f0921","term":5,"says":"Vote asked=5 last=2@3"}
{"t":360000,"is":"sent","n":"n5","to":"n4","m":"c7cbd027","term":5,"says":"Vote asked=5 last=2@3"}
{"t":360000,"is":"state","n":"n5","role":"candidate","term":5,"vote":"n5"}
{"t":371000,"is":"got","n":"n2","m":"1fbd3b2f"}
{"t":371000,"is":"event","n":"n2","what":"became-follower","says":"became follower in term 5 because n5 is in a higher term","rule":"R7","term":5,"event":{"became-follower":{"term":5,"leader":null,"reason":{"higher-term":{"from":"n5"}}}}}
{"t":371000,"is":"event","n":"n2","what":"vote-granted","says":"granted vote to n5 for term 5","rule":"R16","term":5,"event":{"vote-granted":{"pre":false,"to":"n5","asked":5}}}
{"t":371000,"is":"sent","n":"n2","to":"n5","m":"d7ce5e5b","term":5,"says":"VoteGrant asked=5"}
{"t":371000,"is":"state","n":"n2","term":5,"vote":"n5"}
{"t":372000,"is":"got","n":"n3","m":"a10f0921"}
{"t":372000,"is":"event","n":"n3","what":"became-follower","says":"became follower in term 5 because n5 is in a higher term","rule":"R7","term":5,"event":{"became-follower":{"term":5,"leader":null,"reason":{"higher-term":{"from":"n5"}}}}}
{"t":372000,"is":"event","n":"n3","what":"vote-granted","says":"granted vote to n5 for term 5","rule":"R16","term":5,"event":{"vote-granted":{"pre":false,"to":"n5","asked":5}}}
{"t":372000,"is":"sent","n":"n3","to":"n5","m":"3da6d21a","term":5,"says":"VoteGrant asked=5"}
{"t":372000,"is":"state","n":"n3","term":5,"vote":"n5","leader":""}
{"t":373000,"is":"got","n":"n4","m":"c7cbd027"}
{"t":373000,"is":"event","n":"n4","what":"became-follower","says":"became follower in term 5 because n5 is in a higher term","rule":"R7","term":5,"event":{"became-follower":{"term":5,"leader":null,"reason":{"higher-term":{"from":"n5"}}}}}
{"t":373000,"is":"event","n":"n4","what":"vote-granted","says":"granted vote to n5 for term 5","rule":"R16","term":5,"event":{"vote-granted":{"pre":false,"to":"n5","asked":5}}}
{"t":373000,"is":"sent","n":"n4","to":"n5","m":"6e2a5444","term":5,"says":"VoteGrant asked=5"}
{"t":373000,"is":"state","n":"n4","term":5,"vote":"n5","leader":""}
{"t":381000,"is":"got","n":"n5","m":"d7ce5e5b"}
{"t":382000,"is":"got","n":"n5","m":"3da6d21a"}
{"t":382000,"is":"event","n":"n5","what":"became-leader","says":"became leader in term 5 with 3 votes","rule":"R25","term":5,"event":{"became-leader":{"term":5,"votes":3}}}
{"t":382000,"is":"sent","n":"n5","to":"n1","m":"f5c470a4","term":5,"says":"Append base=2@3 [3@5] commit=0"}
{"t":382000,"is":"sent","n":"n5","to":"n2","m":"3ad7d1ce","term":5,"says":"Append base=2@3 [3@5] commit=0"}
{"t":382000,"is":"sent","n":"n5","to":"n3","m":"2ce1a74a","term":5,"says":"Append base=2@3 [3@5] commit=0"}
{"t":382000,"is":"sent","n":"n5","to":"n4","m":"fd527c94","term":5,"says":"Append base=2@3 [3@5] commit=0"}
{"t":382000,"is":"state","n":"n5","role":"leader","leader":"n5","runs":[[1,1],[2,3],[3,5]],"durable":3}
{"t":383000,"is":"got","n":"n5","m":"6e2a5444"}
{"t":390000,"is":"lost","n":"n1","m":"0410544f","because":"chance"}
{"t":390000,"is":"lost","n":"n1","m":"e7ae9beb","because":"chance"}
{"t":390000,"is":"lost","n":"n1","m":"f5c470a4","because":"chance"}
{"t":401000,"is":"got","n":"n2","m":"3ad7d1ce"}
{"t":401000,"is":"event","n":"n2","what":"leader-known","says":"follows n5 in term 5","term":5,"event":{"leader-known":{"term":5,"leader":"n5"}}}
{"t":401000,"is":"sent","n":"n2","to":"n5","m":"79f32990","term":5,"says":"AppendReject 2 hint=2@2"}
{"t":401000,"is":"state","n":"n2","leader":"n5"}
{"t":402000,"is":"got","n":"n3","m":"2ce1a74a"}
{"t":402000,"is":"event","n":"n3","what":"leader-known","says":"follows n5 in term 5","term":5,"event":{"leader-known":{"term":5,"leader":"n5"}}}
{"t":402000,"is":"sent","n":"n3","to":"n5","m":"bc0f77aa","term":5,"says":"AppendReject 2 hint=2@2"}
{"t":402000,"is":"state","n":"n3","leader":"n5"}
{"t":403000,"is":"got","n":"n4","m":"fd527c94"}
{"t":403000,"is":"event","n":"n4","what":"leader-known","says":"follows n5 in term 5","term":5,"event":{"leader-known":{"term":5,"leader":"n5"}}}
{"t":403000,"is":"sent","n":"n4","to":"n5","m":"80764519","term":5,"says":"AppendReject 2 hint=2@2"}
{"t":403000,"is":"state","n":"n4","leader":"n5"}
{"t":411000,"is":"got","n":"n5","m":"79f32990"}
{"t":411000,"is":"sent","n":"n5","to":"n2","m":"11d18a0b","term":5,"says":"Append base=1@1 [2@3] commit=0"}
{"t":412000,"is":"got","n":"n5","m":"bc0f77aa"}
{"t":412000,"is":"sent","n":"n5","to":"n3","m":"c117e545","term":5,"says":"Append base=1@1 [2@3] commit=0"}
{"t":413000,"is":"got","n":"n5","m":"80764519"}
{"t":413000,"is":"sent","n":"n5","to":"n4","m":"115c3d61","term":5,"says":"Append base=1@1 [2@3] commit=0"}
{"t":421000,"is":"got","n":"n2","m":"11d18a0b"}
{"t":421000,"is":"event","n":"n2","what":"truncated","says":"truncated from 2 by leader n5","rule":"R32","index":2,"event":{"truncated":{"from":2,"by_leader":"n5"}}}
{"t":421000,"is":"sent","n":"n2","to":"n5","m":"83287eb8","term":5,"says":"AppendAck 2"}
{"t":421000,"is":"state","n":"n2","runs":[[1,1],[2,3]]}
{"t":422000,"is":"got","n":"n3","m":"c117e545"}
{"t":422000,"is":"event","n":"n3","what":"truncated","says":"truncated from 2 by leader n5","rule":"R32","index":2,"event":{"truncated":{"from":2,"by_leader":"n5"}}}
{"t":422000,"is":"sent","n":"n3","to":"n5","m":"6af2c486","term":5,"says":"AppendAck 2"}
{"t":422000,"is":"state","n":"n3","runs":[[1,1],[2,3]]}
{"t":423000,"is":"got","n":"n4","m":"115c3d61"}
{"t":423000,"is":"event","n":"n4","what":"truncated","says":"truncated from 2 by leader n5","rule":"R32","index":2,"event":{"truncated":{"from":2,"by_leader":"n5"}}}
{"t":423000,"is":"sent","n":"n4","to":"n5","m":"9b365c47","term":5,"says":"AppendAck 2"}
{"t":423000,"is":"state","n":"n4","runs":[[1,1],[2,3]]}
{"t":431000,"is":"got","n":"n5","m":"83287eb8"}
{"t":431000,"is":"event","n":"n5","what":"peer-state","says":"peer n2: probe to replicate, it acknowledged","rule":"R37","event":{"peer-state":{"peer":"n2","from":"probe","to":"replicate","reason":"it acknowledged"}}}
{"t":431000,"is":"sent","n":"n5","to":"n2","m":"3ad7d1ce","term":5,"says":"Append base=2@3 [3@5] commit=0"}
{"t":432000,"is":"got","n":"n5","m":"6af2c486"}
{"t":432000,"is":"event","n":"n5","what":"peer-state","says":"peer n3: probe to replicate, it acknowledged","rule":"R37","event":{"peer-state":{"peer":"n3","from":"probe","to":"replicate","reason":"it acknowledged"}}}
{"t":432000,"is":"sent","n":"n5","to":"n3","m":"2ce1a74a","term":5,"says":"Append base=2@3 [3@5] commit=0"}
{"t":433000,"is":"got","n":"n5","m":"9b365c47"}
{"t":433000,"is":"event","n":"n5","what":"peer-state","says":"peer n4: probe to replicate, it acknowledged","rule":"R37","event":{"peer-state":{"peer":"n4","from":"probe","to":"replicate","reason":"it acknowledged"}}}
{"t":433000,"is":"sent","n":"n5","to":"n4","m":"fd527c94","term":5,"says":"Append base=2@3 [3@5] commit=0"}
{"t":441000,"is":"got","n":"n2","m":"3ad7d1ce"}
{"t":441000,"is":"sent","n":"n2","to":"n5","m":"c9936bff","term":5,"says":"AppendAck 3"}
{"t":441000,"is":"state","n":"n2","runs":[[1,1],[2,3],[3,5]],"durable":3}
{"t":442000,"is":"got","n":"n3","m":"2ce1a74a"}
{"t":442000,"is":"sent","n":"n3","to":"n5","m":"ee51ed94","term":5,"says":"AppendAck 3"}
{"t":442000,"is":"state","n":"n3","runs":[[1,1],[2,3],[3,5]],"durable":3}
{"t":443000,"is":"got","n":"n4","m":"fd527c94"}
{"t":443000,"is":"sent","n":"n4","to":"n5","m":"615a53ed","term":5,"says":"AppendAck 3"}
{"t":443000,"is":"state","n":"n4","runs":[[1,1],[2,3],[3,5]],"durable":3}
{"t":451000,"is":"got","n":"n5","m":"c9936bff"}
{"t":452000,"is":"got","n":"n5","m":"ee51ed94"}
{"t":452000,"is":"event","n":"n5","what":"commit-advanced","says":"committed up to 3@5","rule":"R47","term":5,"index":3,"event":{"commit-advanced":{"to":{"term":5,"index":3}}}}
{"t":452000,"is":"sent","n":"n5","to":"n2","m":"bc3c818f","term":5,"says":"Append base=3@5 [] commit=3"}
{"t":452000,"is":"sent","n":"n5","to":"n3","m":"fc2f668f","term":5,"says":"Append base=3@5 [] commit=3"}
{"t":452000,"is":"state","n":"n5","commit":3,"applied":3}
{"t":453000,"is":"got","n":"n5","m":"615a53ed"}
{"t":453000,"is":"sent","n":"n5","to":"n4","m":"50a17a7a","term":5,"says":"Append base=3@5 [] commit=3"}
