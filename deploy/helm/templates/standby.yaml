{{- if .Values.standby.from }}
{{- $standby := .Values.standby }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-standby
  labels: {{ include "millrace.copierLabels" . }}
spec:
  # During an update, the new copier fences the old one.
  replicas: 1
  selector:
    matchLabels: {{ include "millrace.copierLabels" . }}
  template:
    metadata:
      labels: {{ include "millrace.copierLabels" . }}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      containers:
        - name: copier
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - "standby"
            - "start"
            - "--wait"
            - "--from={{ $standby.from }}"
            - "--bootstrap-server={{ .Release.Name }}-clients.{{ .Release.Namespace }}.svc:9092"
            {{- if $standby.fromSecretName }}
            - "--from-config=/etc/millrace/peer/client.properties"
            {{- end }}
            {{- if .Values.security.enabled }}
            - "--tls-ca=/etc/millrace/security/ca.pem"
            - "--user={{ $standby.user }}"
            - "--password-file=/etc/millrace/security/password"
            {{- end }}
            {{- range $standby.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: MILLRACE_JAVA_OPTS, value: {{ quote $standby.javaOptions }}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: {{ toJson $standby.resources }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- if $standby.fromSecretName }}
            - {name: peer, mountPath: /etc/millrace/peer, readOnly: true}
            {{- end }}
            {{- if .Values.security.enabled }}
            - {name: security, mountPath: /etc/millrace/security, readOnly: true}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- with $standby.fromSecretName }}
        - {name: peer, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
        {{- end }}
        {{- if .Values.security.enabled }}
        - name: security
          projected:
            defaultMode: 0440
            sources:
              # The copier does not get the keys of the brokers.
              - secret:
                  name: {{ .Values.security.secretName | default (printf "%s-security" .Release.Name) }}
                  items: [{key: ca.pem, path: ca.pem}]
              - secret:
                  name: {{ required "With security, set standby.passwordSecretName." $standby.passwordSecretName }}
                  items: [{key: password, path: password}]
        {{- end }}
{{- end }}
