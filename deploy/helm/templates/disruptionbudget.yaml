apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "millrace.labels" . }}
spec:
  # A partition with three replicas needs two of them.
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "millrace.labels" . }}
