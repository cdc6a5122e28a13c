apiVersion: v2
name: graft
description: SQLite that survives losing a machine
type: application
version: 0.7.0
appVersion: "0.7.0"
