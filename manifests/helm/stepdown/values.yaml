# Object names are those of the kustomize overlays, so a namespace holds one release. See docs/operating/kubernetes.md.

# Required: the image built from manifests/Containerfile, such as registry.example/stepdown:1.
image: ""
imagePullSecrets: []  # [{name: registry}]

replicas: 3

# Whether two brokers may share a node. With `required`, each needs a node of its own, and stays Pending while there is
# none, as during a drain. With `preferred`, it joins another one and stays there, so the loss of that node stops both.
antiAffinity: required

security:
  # The Secret that `stepdown credentials --namespace` writes. It enables TLS, SCRAM, ACLs, the admin token and closed
  # znodes. The values tls, sasl, admin, zookeeper.secretName and config override their parts.
  secretName: ""

# Allow a cluster without logins, in which any pod can read and delete every topic. Otherwise the chart requires
# security.secretName, sasl.secretName, or tls.secretName with `ssl.client.auth: required` in config.
insecure: false

# Topics, users, ACLs and quotas, in the format of `stepdown apply`. A password-file is SECRET/KEY. A Job makes the
# cluster match them, and removes nothing.
apply:
  topics: {}
  users: {}
  acls: []
  quotas: []
  allowDeletion: []  # the topics whose new settings may delete records

commonLabels: {}  # of every object and pod, but not of the claims
serviceAccount:
  annotations: {}  # of the brokers' account and of the Jobs'

roll:
  # Replace the outdated pods after each upgrade and rollback.
  automatic: true
  args: []  # further options of `stepdown roll`, such as [--pause, 1min]
  # Test each new pod with a dry run before the old one stops. For this, the Job gets permission to create pods.
  checkAdmission: true
  # The Job fails after this time, even if its pod has never started. Unset: one hour per broker.
  deadlineSeconds: null
  resources:  # of the pod of each Job
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 256Mi}

# Limits a pod's drain and exit together. Keep it within your platform's time limits.
terminationGracePeriodSeconds: 840

# The broker derives its request, response, group and compaction budgets from the memory limit. The page cache also
# counts toward the limit, so a higher one serves more reads from memory.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 2Gi}

# Of each other container in a broker's pod.
sidecarResources:
  requests: {cpu: 10m, memory: 16Mi}
  limits: {memory: 64Mi}

# For larger volumes after the installation, see docs/operating/kubernetes-upgrades.md.
storage:
  size: 100Gi
  className: ""  # empty: the cluster's default

nodeSelector: {}
tolerations: []
affinity: {}
# Unset: an even spread over zones, if possible. A constraint without labelSelector selects the brokers.
topologySpreadConstraints: null
priorityClassName: ""
podLabels: {}
podAnnotations: {}

# For the broker, its sidecar and the upgrade Jobs, as in a pod's spec.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# Of the brokers and ZooKeeper, which run under any user ID. On OpenShift, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# Keys of stepdown-broker.yaml(5). They are visible in the pods' annotations, so do not put passwords here.
config:
  default.replication.factor: 3
  min.insync.replicas: 2
  auto.create.topics.enable: false
  controlled.shutdown.max.retries: 1  # the preStop hook has already used the grace period

# Keys of stepdown-sidecar.yaml(5).
sidecarConfig:
  drain.deadline: 0  # the grace period minus drain.reserve
  drain.reserve: 60s

zookeeper:
  # An existing ensemble, such as zk1:2181,zk2:2181/kafka. If empty, the chart runs three servers with the values below.
  connect: ""
  # A Secret whose key `digest` holds USER:PASSWORD. New znodes are restricted to that user.
  secretName: ""
  # Required without `connect`: the image built with `--target zookeeper`.
  image: ""
  resources:  # half of the memory limit is heap
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 1Gi}
  storage:
    size: 10Gi
    className: ""
  antiAffinity: null  # whether two servers may share a node; unset: as for the brokers
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: null
  priorityClassName: ""
  podLabels: {}
  podAnnotations: {}

admin:
  # A Secret whose key `token` holds the bearer token of the admin API. Logins and an authorizer require it.
  secretName: ""

tls:
  # A Secret with tls.crt, tls.key and ca.crt; enables TLS on the Kafka listeners. The certificate must cover
  # *.stepdown-brokers.NAMESPACE.svc, the bootstrap name that clients use, and *.DOMAIN of the external listener.
  secretName: ""
  # Have cert-manager fill that Secret, such as {name: my-ca, kind: ClusterIssuer}. The issuer must supply ca.crt.
  issuerRef: {}

sasl:
  # A Secret whose keys are user names and whose values are passwords; enables SCRAM on the Kafka listeners. The brokers
  # authenticate as the user `broker`.
  secretName: ""

external:
  # Enables a listener on port 9094 with one Service per broker. Broker N advertises stepdown-N.DOMAIN:9094.
  domain: ""
  insecure: false  # allow it without TLS or without logins
  tlsSecretName: ""  # a Secret with another tls.crt and tls.key for this listener
  # LoadBalancer, ClusterIP or NodePort. NodePort enables the listener even without a domain: broker N then advertises
  # its node's IPv4 address. Its port is firstNodePort + N.
  serviceType: LoadBalancer
  firstNodePort: 30094
  # Add the Service stepdown-bootstrap-external for all brokers. Its node port is firstNodePort - 1.
  bootstrap: false
  annotations: {}
  loadBalancerSourceRanges: []

racks:
  # The node label whose value becomes broker.rack, such as topology.kubernetes.io/zone. The pods get permission to read nodes.
  nodeLabel: ""

# Report drains and ignored changes of Secrets as events of the pod.
events: true

evictionGate:
  enabled: true
  # A Secret with tls.crt and tls.key for stepdown-gate.NAMESPACE.svc. If empty, the chart creates a certificate that is
  # valid for ten years, and keeps it in upgrades. `helm template` cannot keep one, so it requires this value and `token`.
  # `stepdown credentials --namespace` writes both, and caBundle, to gate/values.yaml.
  secretName: ""
  caBundle: ""  # the PEM CA certificate for that Secret
  annotations: {}  # of the webhook configuration, such as cert-manager.io/inject-ca-from in place of caBundle
  # The token that the API server sends to the gate. If empty, the chart creates one and keeps it in upgrades.
  token: ""
  # Keys of node taints that announce the loss of a node, such as aws-node-termination-handler/spot-itn. A broker on
  # such a node is demoted as leaving. The pods get permission to read nodes.
  leavingTaints: []

networkPolicy:
  enabled: true
  # Further egress rules for the brokers' pods, such as [{ports: [{port: 7443}]}] for an API server on an unusual port.
  extraEgress: []

monitoring:
  # Create a PodMonitor for the Prometheus Operator.
  enabled: false
  labels: {}  # the labels by which your Prometheus selects PodMonitors and PrometheusRules
  # Alert rules for a PrometheusRule: --set-file monitoring.rules=docs/monitoring/alerts.yaml. They cover all releases.
  rules: ""
