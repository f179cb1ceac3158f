apiVersion: v2
name: raftctl
description: A replicated key-value store whose pods form their Raft cluster by themselves
type: application
version: 0.6.0
appVersion: "0.6.0"
