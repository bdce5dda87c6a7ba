{{- if lt (int .Values.replicas) (int .Values.initialVoters) }}
{{- fail "replicas is less than initialVoters. Raise replicas, or lower initialVoters for a new cluster." }}
{{- end }}
{{- if and .Values.external.enabled (not .Values.security.enabled) }}
{{- fail "external.enabled would expose brokers without authentication. Set security.enabled." }}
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
    {{- if .Values.external.enabled }}
    {{- $host := required "external.host is empty. Set it to the name that clients use." .Values.external.host }}
    export MILLRACE_LISTENERS_EXTERNAL_PORT=19092
    export MILLRACE_LISTENERS_EXTERNAL_ADVERTISED_HOST={{ replace "{id}" "${MILLRACE_BROKER_ID}" $host | quote }}
    export MILLRACE_LISTENERS_EXTERNAL_ADVERTISED_PORT=$(({{ .Values.external.firstPort }} + MILLRACE_BROKER_ID - 1))
    {{- end }}
    {{- range $id, $rack := .Values.rack.byBroker }}
    [ $MILLRACE_BROKER_ID != {{ $id }} ] || export MILLRACE_RACK={{ squote $rack }}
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
      {{- with .Values.tiering.url }}
      remote-storage.url = {{ quote . }}
      {{- end }}
      {{- $clients := printf "%s-clients" .Release.Name }}
      {{- $qualified := printf "%s.%s" $clients .Release.Namespace }}
      http.allowed-hosts = [
        "{{ $clients }}", "{{ $qualified }}", "{{ $qualified }}.svc", "{{ $qualified }}.svc.cluster.local"
      ]
    }
    {{- .Values.config | nindent 4 }}
