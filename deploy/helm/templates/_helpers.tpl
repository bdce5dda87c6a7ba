{{/* The labels of all objects. They are also the selector, which Kubernetes does not allow to change. */}}
{{- define "millrace.labels" -}}
{app.kubernetes.io/name: millrace, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}

{{/* The copier has another name, so that the selectors of the brokers do not match it. */}}
{{- define "millrace.copierLabels" -}}
{app.kubernetes.io/name: millrace-standby, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}
