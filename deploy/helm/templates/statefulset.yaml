{{- $scheme := ternary "HTTPS" "HTTP" .Values.security.enabled }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "millrace.labels" . }}
spec:
  serviceName: {{ .Release.Name }}
  replicas: {{ .Values.replicas }}
  # A ready broker may still be catching up. To update, delete one pod at a time and wait until `millrace cluster
  # status` reports OK.
  updateStrategy: {type: OnDelete}
  # Bootstrapping needs all initial voters, so the first pod cannot become ready alone.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "millrace.labels" . }}
  template:
    metadata:
      labels: {{ include "millrace.labels" . }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      # Service links would add variables such as MILLRACE_CLIENTS_PORT to the container, and a broker refuses to start
      # with unknown MILLRACE_ variables.
      enableServiceLinks: false
      serviceAccountName: {{ .Values.serviceAccountName }}
      automountServiceAccountToken: false
      # Must exceed millrace.shutdown-timeout.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      {{- with .Values.antiAffinityTopologyKey }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels: {{ include "millrace.labels" $ }}
              topologyKey: {{ . }}
      {{- end }}
      {{- with .Values.rack.label }}
      topologySpreadConstraints:
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "millrace.labels" $ }}
      {{- end }}
      containers:
        - name: broker
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [sh, /etc/millrace/config/start.sh]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: MILLRACE_JAVA_OPTS, value: {{ quote .Values.javaOptions }}}
            {{- with .Values.rack.label }}
            - {name: MILLRACE_RACK, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ . }}']"}}}
            {{- end }}
          {{- with .Values.tiering.secretName }}
          envFrom: [{secretRef: {name: {{ quote . }}}}]
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          ports:
            - {name: client, containerPort: 9092}
            - {name: http, containerPort: 9192}
            - {name: cluster, containerPort: 2551}
            - {name: replication, containerPort: 2651}
            {{- if .Values.external.enabled }}
            - {name: external, containerPort: 19092}
            {{- end }}
          # Log recovery can take a long time. During recovery the broker is alive but not ready.
          startupProbe:
            httpGet: {path: /alive, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /alive, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/millrace/config, readOnly: true}
            {{- if .Values.security.enabled }}
            - {name: security, mountPath: /etc/millrace/security, readOnly: true}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: config
          configMap:
            name: {{ .Release.Name }}
        {{- if .Values.security.enabled }}
        - name: security
          secret:
            secretName: {{ .Values.security.secretName | default (printf "%s-security" .Release.Name) }}
            defaultMode: 0440
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
