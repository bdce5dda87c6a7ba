# Three brokers. UNTESTED: there was no cluster to run it in.
#
# A pod's number, plus one, is its broker's; its name in the headless service is its address, and the service's name finds all of them. More brokers:
# replicas: 4 and so on; leave metadata-voters unchanged. Each wants a node of its own.
apiVersion: v1
kind: Service
metadata:
  name: millrace
  labels: {app: millrace}
spec:
  clusterIP: None
  # Brokers must find each other before they are ready: together they found the cluster.
  publishNotReadyAddresses: true
  selector: {app: millrace}
  ports:
    - {name: client, port: 9092}
    - {name: http, port: 9192}
    - {name: cluster, port: 2551}
---
# For clients: any broker takes any request, and tells where the others are.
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
# One broker at a time may be down: a partition of three replicas goes on with two.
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
  # A broker that is ready may lack a lot yet: delete the next pod when 'millrace cluster status' says OK.
  updateStrategy: {type: OnDelete}
  # A cluster is founded by a majority: the first must not wait for itself to be ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: millrace}
  template:
    metadata:
      labels: {app: millrace}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9192"
        prometheus.io/path: /metrics
    spec:
      # Kubernetes would put variables named after its services into each container, such as MILLRACE_CLIENTS_PORT, and a broker does not
      # start with MILLRACE_ variables that it does not know.
      enableServiceLinks: false
      # More than millrace.shutdown-timeout.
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
          # $(POD_NAME) is filled in by Kubernetes, ${...} by the shell.
          command:
            - sh
            - -c
            - |
              export MILLRACE_BROKER_ID=$((${HOSTNAME##*-} + 1))
              exec /opt/millrace/bin/millrace broker start
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: MILLRACE_CLUSTER_SEEDS_DNS, value: "millrace:9192"}
            - {name: MILLRACE_CLUSTER_METADATA_VOTERS, value: "1,2,3"}
            - {name: MILLRACE_CLUSTER_HOST, value: "$(POD_NAME).millrace"}
            - {name: MILLRACE_CLUSTER_BIND_HOST, value: "0.0.0.0"}
            - {name: MILLRACE_CLIENT_HOST, value: "0.0.0.0"}
            # Applications may run in other namespaces.
            - {name: MILLRACE_CLIENT_ADVERTISED_HOST, value: "$(POD_NAME).millrace.$(POD_NAMESPACE).svc"}
            - {name: MILLRACE_HTTP_HOST, value: "0.0.0.0"}
            - {name: MILLRACE_HTTP_ADVERTISED_HOST, value: "$(POD_NAME).millrace"}
            # Every pod of the Kubernetes cluster can reach the port.
            - {name: MILLRACE_HTTP_ALLOW_CHANGES, value: "off"}
            - {name: MILLRACE_JAVA_OPTS, value: "-Xmx1g"}
          ports:
            - {name: client, containerPort: 9092}
            - {name: http, containerPort: 9192}
            - {name: cluster, containerPort: 2551}
          # Recovery reads logs, and may take long: it is not ready then, but alive.
          startupProbe:
            httpGet: {path: /alive, port: http}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /alive, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 50Gi
