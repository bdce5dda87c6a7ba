{{- $name := include "millrace.secretName" . }}
{{- $isWanted := and .Values.security.enabled (not .Values.security.secretName) }}
{{- if and $isWanted (not (lookup "v1" "Secret" .Release.Namespace $name)) }}
{{- $authority := genCA "Millrace CA" 7300 }}
# As a hook, the secret exists before the other hooks run, and outlives the release, like the volumes that need it.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{ include "millrace.labels" . }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: "0"
    # The default policy would delete an existing secret of this name.
    helm.sh/hook-delete-policy: hook-failed
data:
  ca.pem: {{ b64enc $authority.Cert }}
  ca-key.pem: {{ b64enc $authority.Key }}
  admin.password: {{ randAlphaNum 32 | b64enc }}
{{- end }}
