apiVersion: v2
name: millrace
description: A cluster of Millrace brokers
type: application
version: 4.0.0
appVersion: "4.0.0"
