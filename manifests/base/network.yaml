# The Kafka port needs no login, so it admits only this namespace, and those with the label stepdown/clients=allowed. The admin port
# can drain a broker, so it admits only the brokers, and namespaces with the label stepdown/admin=allowed, such as Prometheus' own.
# The sidecar's port is read-only, and the kubelet's probes always pass. Ports have numbers, because some network plugins do not
# find the name of a native sidecar's port.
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
    - from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels:
              stepdown/clients: allowed
      ports:
        - port: 9092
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
