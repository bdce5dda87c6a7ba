# See ../README.md for the installation.

# No image is published. Build ../docker/Dockerfile, and push it to your own registry.
image:
  repository: millrace
  tag: "2.0.0"
  pullPolicy: IfNotPresent
  pullSecrets: [] # such as [{name: registry}]

replicas: 3
# The number of brokers that bootstrap the cluster. Never change it afterwards.
initialVoters: 3

security:
  # TLS, authentication and ACLs. Without them, every client that reaches a port can read and delete everything.
  enabled: true
  # An existing secret with ca.pem, security.conf, cert-ID.pem and key-ID.pem. Default: RELEASE-security.
  secretName: ""

# Further broker settings in HOCON, such as "millrace.retention-time = 7 days".
config: ""
javaOptions: -Xmx1g

resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}

storage:
  size: 50Gi
  className: "" # empty for the default class

# No two brokers run on nodes with the same value of this label. Empty allows them to share a node.
antiAffinityTopologyKey: kubernetes.io/hostname
nodeSelector: {}
tolerations: []
podAnnotations: {}

networkPolicy:
  enabled: true
  # The NetworkPolicy peers that may reach the client port and the HTTP port. An empty list admits only brokers.
  clients: [{podSelector: {}}]
  http: [{podSelector: {}}]
