apiVersion: v2
name: millrace
description: A cluster of Millrace brokers
type: application
version: 3.0.0
appVersion: "3.0.0"
