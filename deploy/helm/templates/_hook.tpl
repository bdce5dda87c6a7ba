{{/* The annotations of a hook. Takes a dictionary with "events" and "weight". */}}
{{- define "millrace.hookAnnotations" -}}
helm.sh/hook: {{ .events }}
helm.sh/hook-weight: {{ quote .weight }}
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
helm.sh/hook-output-log-policy: hook-failed
{{- end }}

{{/* The spec of a pod that runs a script with the CLI. Takes a dictionary with "root" and "script". */}}
{{- define "millrace.cliPod" -}}
{{- $root := .root -}}
{{ include "millrace.podSettings" $root }}
restartPolicy: Never
terminationGracePeriodSeconds: 0
containers:
  - name: cli
    {{- include "millrace.containerSettings" $root | nindent 4 }}
    command:
      - sh
      - -ec
      - |
        {{- .script | trim | nindent 8 }}
    env:
      {{- include "millrace.cliEnv" $root | nindent 6 }}
    resources: {{ toJson $root.Values.hooks.resources }}
    volumeMounts:
      - {name: tmp, mountPath: /tmp}
      {{- if $root.Values.security.enabled }}
      - {name: security, mountPath: /etc/millrace/security, readOnly: true}
      {{- end }}
volumes:
  - {name: tmp, emptyDir: {}}
  {{- if $root.Values.security.enabled }}
  - name: security
    secret:
      secretName: {{ include "millrace.secretName" $root | quote }}
      items: [{key: ca.pem, path: ca.pem}, {key: admin.password, path: admin.password}]
      defaultMode: 0440
  {{- end }}
{{- end }}

{{/* A hook that runs a script with the CLI. Takes a dictionary with "root", "name", "events", "weight" and "script". */}}
{{- define "millrace.cliHook" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .root.Release.Name }}-{{ .name }}
  labels: {{ include "millrace.hookLabels" .root }}
  annotations:
    {{- include "millrace.hookAnnotations" . | nindent 4 }}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{ include "millrace.hookLabels" .root }}
      annotations: {{ toJson .root.Values.hooks.podAnnotations }}
    spec:
      {{- include "millrace.cliPod" . | nindent 6 }}
{{- end }}

{{/*
An upgrade may be the repair of a cluster that is down, so the following scripts pass if no broker responds. The
exception is an upgrade that removes pods.
*/}}
{{- define "millrace.drainScript" }}
if millrace broker list --timeout 10s; then
  millrace broker decommission --above {{ .Values.replicas }} --keep-running
elif getent hosts {{ .Release.Name }}-{{ .Values.replicas }}.{{ include "millrace.domain" . }}; then
  echo "Cannot lower replicas to {{ .Values.replicas }}: the data must move first, but the cluster does not respond."
  exit 1
fi
{{- end }}

{{- define "millrace.unregisterScript" }}
millrace broker list --timeout 10s || exit 0
millrace broker decommission --above {{ .Values.replicas }}
{{- end }}

{{/* Takes the id of the broker that a rollout stops first. */}}
{{- define "millrace.waitScript" }}
millrace broker list --timeout 10s || exit 0
millrace broker can-stop {{ . }} --wait=4m || {
  echo "The rollout would make these partitions unavailable. To accept that, add --no-hooks."
  exit 1
}
{{- end }}
