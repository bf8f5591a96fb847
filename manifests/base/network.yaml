# Clients reach the Kafka port from everywhere, and whoever watches the sidecar's. The admin port has the broker's metrics, and can
# drain it: it is for the brokers, and for namespaces with the label stepdown/admin=allowed, such as Prometheus' own. The node's own
# probes are always let through. Ports have numbers here: not every network finds a native sidecar's by name.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: stepdown
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: stepdown
      app.kubernetes.io/component: broker
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - port: 9092
        - port: 9645
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: stepdown
        - namespaceSelector:
            matchLabels:
              stepdown/admin: allowed
      ports:
        - port: 9644
  egress:
    - ports:  # names, ZooKeeper, and the other brokers
        - port: 53
          protocol: UDP
        - port: 53
        - port: 5353  # OpenShift's DNS pods: a policy sees the port behind the Service
          protocol: UDP
        - port: 5353
        - port: 2181
        - port: 9092
        - port: 9644
    # A policy sees the API server's own port, not the Service's. minikube uses 8443, and MicroK8s 16443.
    - ports: [{port: 443}, {port: 6443}, {port: 8443}, {port: 16443}]
