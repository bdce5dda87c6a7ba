{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "millrace.labels" . }}
spec:
  podSelector:
    matchLabels: {{ include "millrace.labels" . }}
  policyTypes: [Ingress]
  ingress:
    # Only brokers may reach the cluster and replication ports.
    - from:
        - podSelector:
            matchLabels: {{ include "millrace.labels" . }}
    - ports: [{port: 9092}, {port: 9192}]
      from:
        - podSelector:
            matchLabels: {{ include "millrace.hookLabels" . }}
        - podSelector:
            matchLabels: {{ include "millrace.copierLabels" . }}
    {{- with .Values.networkPolicy.clients }}
    - ports: [{port: 9092}]
      from: {{ toJson . }}
    {{- end }}
    {{- with and .Values.external.enabled .Values.networkPolicy.external }}
    - ports: [{port: 19092}]
      from: {{ toJson . }}
    {{- end }}
    {{- with .Values.networkPolicy.http }}
    - ports: [{port: 9192}]
      from: {{ toJson . }}
    {{- end }}
{{- end }}
