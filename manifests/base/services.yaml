# Where brokers find each other, and clients find each broker. Not only ready ones: a broker that starts or stops has to be
# reached by the others, and by who drains it.
apiVersion: v1
kind: Service
metadata:
  name: stepdown-brokers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: stepdown
    app.kubernetes.io/component: broker
  ports:
    - name: kafka
      port: 9092
      targetPort: kafka
    - name: admin
      port: 9644
      targetPort: admin
---
# The bootstrap address for clients. It includes unready pods: a broker with a lagging replica still serves, and all
# brokers can be in that state together.
apiVersion: v1
kind: Service
metadata:
  name: stepdown-bootstrap
spec:
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: stepdown
    app.kubernetes.io/component: broker
  ports:
    - name: kafka
      port: 9092
      targetPort: kafka
