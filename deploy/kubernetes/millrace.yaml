# A secure three-broker cluster. UNTESTED: this manifest has not been run on a Kubernetes cluster.
#
# The pods do not start until the secret millrace-security exists. Create it like this, with your namespace for NS:
#
#   millrace security init k8s --brokers 3 \
#     --host 'millrace-{ordinal}.millrace.NS.svc' --host 'millrace-{ordinal}.millrace' --host millrace-clients.NS.svc
#   kubectl create secret generic millrace-security --from-file=k8s/ca.pem --from-file=k8s/broker-1/security.conf \
#     $(for id in 1 2 3; do for f in cert key; do echo --from-file=$f-$id.pem=k8s/broker-$id/$f.pem; done; done)
#
# Every pod can read the keys of all brokers. To renew or add certificates, update the secret; brokers reload it.
#
# Each broker's id is its pod ordinal plus one, and its address is the pod's name in the headless service. Brokers
# discover each other through that service's DNS name. To add brokers, increase `replicas` and leave metadata-voters
# unchanged. Each broker needs its own node.
apiVersion: v1
kind: Service
metadata:
  name: millrace
  labels: {app: millrace}
spec:
  clusterIP: None
  # Brokers must discover each other before they are ready, in order to bootstrap the cluster.
  publishNotReadyAddresses: true
  selector: {app: millrace}
  ports:
    - {name: client, port: 9092}
    - {name: http, port: 9192}
    - {name: cluster, port: 2551}
    - {name: replication, port: 2651}
---
# The bootstrap address for clients. Any broker accepts any request and returns the addresses of the others.
apiVersion: v1
kind: Service
metadata:
  name: millrace-clients
  labels: {app: millrace}
spec:
  selector: {app: millrace}
  ports:
    - {name: client, port: 9092}
---
# Only brokers may reach the cluster and replication ports.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: millrace
spec:
  podSelector:
    matchLabels: {app: millrace}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 9092}, {port: 9192}]
    - ports: [{port: 2551}, {port: 2651}]
      from:
        - podSelector:
            matchLabels: {app: millrace}
---
# Only one broker may be down at a time: a partition with three replicas needs two of them.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: millrace
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: millrace}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: millrace
spec:
  serviceName: millrace
  replicas: 3
  # A ready broker may still be catching up. To update, delete one pod at a time and wait until `millrace cluster
  # status` reports OK.
  updateStrategy: {type: OnDelete}
  # Bootstrapping needs a majority of the brokers, so the first pod cannot become ready alone.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: millrace}
  template:
    metadata:
      labels: {app: millrace}
      # Prometheus needs ca.pem and a user; see docs/guides/monitoring.md.
      annotations:
        prometheus.io/scheme: https
        prometheus.io/scrape: "true"
        prometheus.io/port: "9192"
        prometheus.io/path: /metrics
    spec:
      # Service links would add variables such as MILLRACE_CLIENTS_PORT to the container, and a broker refuses to start
      # with unknown MILLRACE_ variables.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # Must exceed millrace.shutdown-timeout.
      terminationGracePeriodSeconds: 60
      securityContext: {runAsUser: 10001, fsGroup: 10001, runAsNonRoot: true}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels: {app: millrace}
              topologyKey: kubernetes.io/hostname
      containers:
        - name: broker
          image: millrace:latest
          imagePullPolicy: IfNotPresent
          # Kubernetes expands $(POD_NAME), and the shell expands ${...}.
          command:
            - sh
            - -c
            - |
              export MILLRACE_BROKER_ID=$((${HOSTNAME##*-} + 1))
              export MILLRACE_SECURITY_TLS_CERTIFICATE=/security/cert-$MILLRACE_BROKER_ID.pem
              export MILLRACE_SECURITY_TLS_KEY=/security/key-$MILLRACE_BROKER_ID.pem
              exec /opt/millrace/bin/millrace broker start --config /security/security.conf
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: MILLRACE_CLUSTER_SEEDS_DNS, value: "millrace:9192"}
            - {name: MILLRACE_CLUSTER_METADATA_VOTERS, value: "1,2,3"}
            - {name: MILLRACE_CLUSTER_HOST, value: "$(POD_NAME).millrace"}
            - {name: MILLRACE_CLUSTER_BIND_HOST, value: "0.0.0.0"}
            - {name: MILLRACE_CLIENT_HOST, value: "0.0.0.0"}
            # Includes the namespace, because applications may run in other namespaces.
            - {name: MILLRACE_CLIENT_ADVERTISED_HOST, value: "$(POD_NAME).millrace.$(POD_NAMESPACE).svc"}
            - {name: MILLRACE_HTTP_HOST, value: "0.0.0.0"}
            - {name: MILLRACE_HTTP_ADVERTISED_HOST, value: "$(POD_NAME).millrace"}
            - {name: MILLRACE_JAVA_OPTS, value: "-Xmx1g"}
          ports:
            - {name: client, containerPort: 9092}
            - {name: http, containerPort: 9192}
            - {name: cluster, containerPort: 2551}
            - {name: replication, containerPort: 2651}
          # Log recovery can take a long time. During recovery the broker is alive but not ready.
          startupProbe:
            httpGet: {path: /alive, port: http, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /alive, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: security, mountPath: /security, readOnly: true}
      volumes:
        - name: security
          secret: {secretName: millrace-security, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 50Gi
