# The guide to this chart is docs/guides/kubernetes.md.

# No image is published. Build ../docker/Dockerfile, and push it to your own registry.
image:
  repository: millrace
  tag: "4.0.0"
  pullPolicy: IfNotPresent
  pullSecrets: [] # such as [{name: registry}]

# The number of brokers. Change it with 'helm upgrade', which moves the data before it removes a broker.
replicas: 3
# The number of brokers that bootstrap the cluster. Never change it afterwards.
initialVoters: 3

security:
  # TLS, authentication and ACLs. Without them, every client that reaches a port can read and delete everything.
  enabled: true
  # An existing secret; see "Use your own certificates" in the guide. By default, the chart uses RELEASE-security,
  # and creates it with a new CA and a random password if it does not exist.
  secretName: ""
  # Existing secrets with tls.crt and tls.key, one for each broker in the order of their ids, as cert-manager writes
  # them. They need secretName; see "Use cert-manager" in the guide.
  certificateSecrets: []
  # The super user as which the hooks, the copier and the CLI in the pods act. Its password is the secret's
  # admin.password. A secret without security.conf creates the user "admin".
  adminUser: admin

# Further names under which all brokers are reached, such as that of an Ingress. The brokers accept them in HTTP
# requests, and add them to the certificates that they issue.
extraHosts: []

# A second listener, for clients outside Kubernetes, with one service for each broker. It needs security.
external:
  enabled: false
  type: LoadBalancer # or NodePort
  # The name under which clients reach a broker's service, such as "broker-{id}.example.com". The broker's certificate
  # must include it. {id} is the broker id, here and in the annotations.
  host: ""
  # The port of broker 1. Each further broker has the next port.
  firstPort: 30092
  annotations: {}

rack:
  # Brokers are spread over the values of this node label. A broker's rack is its pod's label of the same name.
  # Kubernetes 1.35 and later copy the zone label from the node to the pod. Empty turns both off.
  label: topology.kubernetes.io/zone
  # Racks by broker id, such as {1: eu-west-1a, 2: eu-west-1b}. They override the label, and do not affect scheduling.
  byBroker: {}

tiering:
  # The object store, such as "s3://bucket/prefix?region=eu-west-1". Empty turns tiered storage off.
  url: ""
  # An existing secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. For an IAM role, use serviceAccountName.
  secretName: ""

# The copier. It makes an empty cluster a standby, and copies whenever this cluster is one.
standby:
  # The bootstrap addresses of the other cluster. Empty turns the copier off.
  from: ""
  # An existing secret with client.properties for the other cluster, and the files that it names. It is mounted at
  # /etc/millrace/peer.
  fromSecretName: ""
  extraArgs: [] # such as [--from-cluster-id, ID]
  javaOptions: -Xmx1g
  resources:
    requests: {cpu: 500m, memory: 1536Mi}
    limits: {memory: 1536Mi}

serviceAccountName: default

# Further broker settings in HOCON, such as "millrace.retention-time = 7 days".
config: ""
# The brokers' JVM options, such as -Xmx4g. The heap's limit is 1 GiB with the resources below. With a memory limit
# above 4 GiB and more than two cores, it grows to 512 MiB per core, up to a quarter of that limit and 8 GiB.
javaOptions: ""

resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}

storage:
  size: 50Gi # To change it later, see "Enlarge the volumes" in the guide.
  className: "" # empty for the default class

# No two brokers run on nodes with the same value of this label. Empty allows them to share a node.
antiAffinityTopologyKey: kubernetes.io/hostname
nodeSelector: {}
tolerations: []
podAnnotations: {}
# Further labels of all pods, including those of the hooks and the copier; see "Run beside Istio" in the guide.
podLabels: {}

# It applies to all pods. The image runs under any user id. For OpenShift, set runAsUser and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# Additions to the brokers' pods, in Kubernetes' own format. The hook that checks the settings gets them too.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# How long a deleted pod keeps running until 'millrace broker can-stop' passes. 0 stops it at once.
stopWaitSeconds: 300

# Whether the pods only mount their volumes, without a broker. See "Run the offline tools" in the guide.
maintenance: false

# The Jobs that run before and after an upgrade, and the pod of 'helm test'.
hooks:
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 512Mi}
  podAnnotations: {}

# It needs the Prometheus Operator. Also admit Prometheus in networkPolicy.http.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  # With security: an existing secret with the "username" and "password" of a user that may describe the cluster.
  secretName: ""

networkPolicy:
  enabled: true
  # The NetworkPolicy peers that may reach the client, HTTP and external ports. Brokers, hooks and the copier are
  # always admitted.
  clients: [{podSelector: {}}]
  http: [{podSelector: {}}]
  external: [{ipBlock: {cidr: 0.0.0.0/0}}]
