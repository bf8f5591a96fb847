# manifests/render made this of overlays/native: change it there.
# sources: fb65e354f90cb9b9
---
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  name: stepdown
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: stepdown
rules:
- apiGroups:
  - apps
  resources:
  - statefulsets
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - namespaces
  - pods
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: stepdown
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: stepdown
subjects:
- kind: ServiceAccount
  name: stepdown
---
apiVersion: v1
data:
  broker.yaml: |
    # Settings of every broker; what differs from pod to pod comes from its environment (statefulset.yaml).
    listeners: PLAINTEXT://:9092
    admin.listener: :9644
    log.dirs: /var/lib/stepdown-broker/data
    zookeeper.connect: zookeeper:2181
    default.replication.factor: 3
    min.insync.replicas: 2
    auto.create.topics.enable: false
    controlled.shutdown.max.retries: 1  # the pod's preStop hook has tried for as long as there was time
  sidecar.yaml: |
    # Read by the sidecar, and by the drain's client where the sidecar does not answer.
    admin.endpoints: http://127.0.0.1:9644,http://stepdown-brokers:9644  # its own broker first, then whichever answers
    http.listener: :9645  # how the drain stands, and metrics; nothing can be changed there
    drain.deadline: 0  # all that terminationGracePeriodSeconds leaves
    drain.reserve: 60s  # for the broker's own exit
kind: ConfigMap
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: stepdown-gdtdd757ff
---
apiVersion: v1
kind: Service
metadata:
  name: stepdown-bootstrap
spec:
  ports:
  - name: kafka
    port: 9092
    targetPort: kafka
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: broker
    app.kubernetes.io/name: stepdown
---
apiVersion: v1
kind: Service
metadata:
  name: stepdown-brokers
spec:
  clusterIP: None
  ports:
  - name: kafka
    port: 9092
    targetPort: kafka
  - name: admin
    port: 9644
    targetPort: admin
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: broker
    app.kubernetes.io/name: stepdown
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: stepdown
spec:
  minReadySeconds: 10
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/component: broker
      app.kubernetes.io/name: stepdown
  serviceName: stepdown-brokers
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: control,sidecar-state
        stepdown/stop-timeout: 840s
      labels:
        app.kubernetes.io/component: broker
        app.kubernetes.io/name: stepdown
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: broker
                  app.kubernetes.io/name: stepdown
              topologyKey: kubernetes.io/hostname
            weight: 100
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app.kubernetes.io/component: broker
                app.kubernetes.io/name: stepdown
            topologyKey: kubernetes.io/hostname
      automountServiceAccountToken: false
      containers:
      - command:
        - /usr/sbin/stepdown-broker
        - --config
        - /etc/stepdown/broker.yaml
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: STEPDOWN_BROKER_NAME
          value: $(POD_NAME)
        - name: STEPDOWN_ADVERTISED_LISTENERS
          value: PLAINTEXT://$(POD_NAME).stepdown-brokers.$(POD_NAMESPACE).svc:9092
        - name: STEPDOWN_SIDECAR_BROKER_NAME
          value: $(POD_NAME)
        - name: STEPDOWN_SIDECAR_STOP_TIMEOUT
          valueFrom:
            fieldRef:
              fieldPath: metadata.annotations['stepdown/stop-timeout']
        - name: POD_UID
          valueFrom:
            fieldRef:
              fieldPath: metadata.uid
        - name: STEPDOWN_SIDECAR_KUBERNETES_POD
          value: $(POD_NAMESPACE)/$(POD_NAME)/$(POD_UID)
        - name: STEPDOWN_MEMORY_LIMIT_BYTES
          valueFrom:
            resourceFieldRef:
              resource: limits.memory
        image: stepdown
        lifecycle:
          preStop:
            exec:
              command:
              - /usr/libexec/stepdown/prestop
              - --result-file
              - /var/lib/stepdown-broker/last-stop.json
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: admin
          periodSeconds: 10
          terminationGracePeriodSeconds: 90
          timeoutSeconds: 5
        name: broker
        ports:
        - containerPort: 9092
          name: kafka
        - containerPort: 9644
          name: admin
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /readyz
            port: admin
          periodSeconds: 5
          timeoutSeconds: 3
        resources:
          limits:
            memory: 2Gi
          requests:
            cpu: 500m
            memory: 1Gi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 900
          httpGet:
            path: /livez
            port: admin
          periodSeconds: 2
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/stepdown
          name: config
          readOnly: true
        - mountPath: /run/stepdown-sidecar
          name: control
        - mountPath: /var/lib/stepdown-broker
          name: data
        - mountPath: /var/run/secrets/kubernetes.io/serviceaccount
          name: api-token
          readOnly: true
      enableServiceLinks: false
      initContainers:
      - command:
        - /usr/sbin/stepdown-sidecar
        env:
        - name: STEPDOWN_SIDECAR_BROKER_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: STEPDOWN_SIDECAR_STOP_TIMEOUT
          valueFrom:
            fieldRef:
              fieldPath: metadata.annotations['stepdown/stop-timeout']
        image: stepdown
        name: sidecar
        ports:
        - containerPort: 9645
          name: status
        resources:
          limits:
            memory: 64Mi
          requests:
            cpu: 10m
            memory: 16Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/stepdown
          name: config
          readOnly: true
        - mountPath: /run/stepdown-sidecar
          name: control
        - mountPath: /var/lib/stepdown-sidecar
          name: sidecar-state
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: stepdown
      terminationGracePeriodSeconds: 840
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: broker
            app.kubernetes.io/name: stepdown
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - configMap:
          name: stepdown-gdtdd757ff
        name: config
      - emptyDir:
          medium: Memory
          sizeLimit: 1Mi
        name: control
      - emptyDir:
          sizeLimit: 16Mi
        name: sidecar-state
      - name: api-token
        projected:
          sources:
          - serviceAccountToken:
              expirationSeconds: 3600
              path: token
          - configMap:
              items:
              - key: ca.crt
                path: ca.crt
              name: kube-root-ca.crt
  updateStrategy:
    type: OnDelete
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 100Gi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: stepdown
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: broker
      app.kubernetes.io/name: stepdown
  unhealthyPodEvictionPolicy: IfHealthyBudget
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: stepdown
spec:
  egress:
  - ports:
    - port: 53
      protocol: UDP
    - port: 53
    - port: 5353
      protocol: UDP
    - port: 5353
    - port: 2181
    - port: 9092
    - port: 9644
  - ports:
    - port: 443
    - port: 6443
    - port: 8443
    - port: 16443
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
  podSelector:
    matchLabels:
      app.kubernetes.io/component: broker
      app.kubernetes.io/name: stepdown
  policyTypes:
  - Ingress
  - Egress
