{{/* The labels of all objects. They are also the selector, which Kubernetes does not allow to change. */}}
{{- define "millrace.labels" -}}
{app.kubernetes.io/name: millrace, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}
