apiVersion: v2
name: coterie
description: A Redis-compatible server that keeps what it has acknowledged
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.30.0-0"
