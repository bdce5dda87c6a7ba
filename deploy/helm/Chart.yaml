apiVersion: v2
name: millrace
description: A cluster of Millrace brokers
type: application
version: 2.2.0
appVersion: "2.2.0"
