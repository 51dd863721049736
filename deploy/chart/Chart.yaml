apiVersion: v2
name: binraft
description: Highly available MySQL whose binlog lives in a Raft log
type: application
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.27.0-0"
keywords: [mysql, database, raft]
annotations:
  licenses: Apache-2.0
