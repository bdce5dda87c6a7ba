apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "millrace.labels" . }}
spec:
  clusterIP: None
  # Brokers must discover each other before they are ready, in order to bootstrap the cluster.
  publishNotReadyAddresses: true
  selector: {{ include "millrace.labels" . }}
  ports:
    - {name: client, port: 9092}
    - {name: http, port: 9192}
    - {name: cluster, port: 2551}
    - {name: replication, port: 2651}
---
# The bootstrap address for clients. Any broker accepts any request and returns the addresses of the others.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-clients
  labels: {{ include "millrace.labels" . }}
spec:
  selector: {{ include "millrace.labels" . }}
  ports:
    - {name: client, port: 9092}
    - {name: schema-registry, port: 9192}
