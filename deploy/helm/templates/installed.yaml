# The number of brokers of the installed revision, by which an upgrade or a rollback knows whether it removes any. The
# StatefulSet can be scaled by hand, and a rollback after a failed upgrade leaves the Service of a removed broker behind.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-installed
  labels: {{ include "millrace.labels" . }}
data:
  replicas: {{ quote .Values.replicas }}
