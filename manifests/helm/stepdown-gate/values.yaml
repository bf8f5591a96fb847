# Install the chart in Kafka's namespace. See docs/operating/kubernetes-gate.md.

# Required: the image of manifests/Containerfile.
image: ""
imagePullSecrets: []

# What manages Kafka: strimzi, bitnami, confluent or koperator. Without a preset, set `selector`.
preset: ""
# The name of the Kafka resource; for bitnami, of its Helm release.
cluster: ""
# With the confluent preset: the name of the KRaftController resource.
kraftController: kraftcontroller
# A label selector (matchLabels, matchExpressions) for all broker and controller pods. It replaces the preset's.
selector: {}
# An extended regular expression for the whole names of those pods, whose evictions fail while the gate is down.
# Required with `selector`; otherwise the preset has one. `stepdown doctor` checks it.
podPattern: ""

# How to find a pod's node ID, in addition to the hosts that the nodes advertise.
# null keeps the preset's method, and "" turns it off.
nodeId:
  label: null  # a pod label that holds the ID
  names: null  # SUFFIX=OFFSET, ...: pod "...-SUFFIX-N" is node N + OFFSET; the suffix * matches any name

kafka:
  # Required: host:port, ...
  bootstrap: ""
  # A Secret with client.properties and the files that it names. It is mounted at /etc/kafka-client.
  secretName: ""
  # With the strimzi preset, instead: a KafkaUser, for a listener with TLS.
  strimziUser: ""
  strimziAuthentication: tls  # or scram-sha-512

# enforce, or warn: allow everything, and report what would be rejected.
mode: enforce
# Also check pod deletions, by which operators and RollingUpdate restart pods.
deletions: true
# While the gate is down or cannot reach Kafka: Fail rejects the stops of Kafka's pods, and Ignore allows them.
failurePolicy: Fail
# Which exits end a wait that is proven not to help: all, or dead, with which only a pod that is down or not ready
# passes during an outage.
waitExits: all
# Keys of node taints that announce the loss of a node, such as aws-node-termination-handler/spot-itn. A broker on
# such a node is demoted as leaving. The gate gets permission to read nodes.
leavingTaints: []

# More keys of stepdown-sidecar.yaml(5), such as stop.mode or drain.slot.max.unavailable.
config: {}

webhook:
  port: 9443
  # Your own Secret with tls.crt and tls.key for RELEASE.NAMESPACE.svc. Empty: the chart creates one.
  secretName: ""
  caBundle: ""  # PEM; not needed if an annotation makes cert-manager inject it
  annotations: {}
  # The token by which the gate recognizes the API server. Empty: the chart creates one.
  token: ""
  # PEM. If set, the API server must present a client certificate of this CA, and there is no token.
  clientCA: ""

# A PodMonitor for the Prometheus Operator, and a PrometheusRule with the gate's alerts.
monitoring:
  enabled: false
  labels: {}

# Admits only the webhook's and the status port. Each list holds NetworkPolicy peers; an empty one admits any source.
networkPolicy:
  enabled: false
  webhookFrom: []  # the API server's addresses, as ipBlock
  statusFrom: []

replicas: 2
resources:
  requests: {cpu: 20m, memory: 64Mi}
  limits: {memory: 128Mi}
# The gate runs as any user. Without runAsUser, the platform or the image chooses one.
podSecurityContext:
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}
podLabels: {}
podAnnotations: {}
# For an API server that cannot reach the pod network. Each replica then needs a node of its own.
hostNetwork: false
priorityClassName: ""
nodeSelector: {}
tolerations: []
# Empty: the replicas prefer different nodes. With a required podAntiAffinity, an upgrade stops one replica first.
affinity: {}
# Empty: the replicas prefer different zones.
topologySpreadConstraints: []
# The spec of a PodDisruptionBudget for the gate, such as {maxUnavailable: 1}. It blocks a drain for as long as no
# other node has room for a replica. Empty: none; a replica then stays only until Kafka's pods have left its node.
podDisruptionBudget: {}
