apiVersion: v2
name: shop
description: An etcd application with raftctl as its subchart, for the Kubernetes test bed
version: 0.1.0
