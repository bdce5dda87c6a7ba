apiVersion: v2
name: millrace
description: A cluster of Millrace brokers
type: application
version: 1.0.0
appVersion: "1.0.0"
