{{- if lt (int .Values.replicas) (int .Values.initialVoters) }}
{{- fail "replicas is less than initialVoters. Raise replicas, or lower initialVoters for a new cluster." }}
{{- end }}
{{- $domain := printf "%s.%s.svc" .Release.Name .Release.Namespace }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "millrace.labels" . }}
data:
  start.sh: |
    export MILLRACE_BROKER_ID=$((${POD_NAME##*-} + 1))
    export MILLRACE_CLUSTER_HOST=$POD_NAME.{{ $domain }}
    export MILLRACE_CLIENT_ADVERTISED_HOST=$MILLRACE_CLUSTER_HOST
    export MILLRACE_HTTP_ADVERTISED_HOST=$MILLRACE_CLUSTER_HOST
    {{- if .Values.security.enabled }}
    export MILLRACE_SECURITY_TLS_CERTIFICATE=/etc/millrace/security/cert-$MILLRACE_BROKER_ID.pem
    export MILLRACE_SECURITY_TLS_KEY=/etc/millrace/security/key-$MILLRACE_BROKER_ID.pem
    {{- end }}
    exec /opt/millrace/bin/millrace broker start --config /etc/millrace/config/broker.conf "$@"
  broker.conf: |
    {{- if .Values.security.enabled }}
    include required(file("/etc/millrace/security/security.conf"))
    {{- else }}
    millrace.security.allow-insecure = true
    {{- end }}
    millrace {
      cluster.seeds-dns = "{{ $domain }}:9192"
      cluster.metadata-voters = {{ untilStep 1 (int (add1 .Values.initialVoters)) 1 | toJson }}
      cluster.bind-host = "0.0.0.0"
      client.host = "0.0.0.0"
      http.host = "0.0.0.0"
      {{- $clients := printf "%s-clients" .Release.Name }}
      {{- $qualified := printf "%s.%s" $clients .Release.Namespace }}
      http.allowed-hosts = [
        "{{ $clients }}", "{{ $qualified }}", "{{ $qualified }}.svc", "{{ $qualified }}.svc.cluster.local"
      ]
    }
    {{- .Values.config | nindent 4 }}
