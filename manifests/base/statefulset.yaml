# One value decides how long a stop may take: terminationGracePeriodSeconds. manifests/budget copies it to an annotation, where
# the drain's client and the sidecar read it; of it drain.reserve (sidecar.yaml) is the broker's own exit, the rest the drain's.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: stepdown
spec:
  serviceName: stepdown-brokers
  replicas: 3
  podManagementPolicy: Parallel  # after a cluster shutdown, a broker may need the others to become ready
  minReadySeconds: 10
  updateStrategy:
    # `stepdown roll` replaces the pods. RollingUpdate would delete one while another is down, ignoring the disruption budget.
    type: OnDelete
  selector:
    matchLabels:
      app.kubernetes.io/name: stepdown
      app.kubernetes.io/component: broker
  template:
    metadata:
      labels:
        app.kubernetes.io/name: stepdown
        app.kubernetes.io/component: broker
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: control,sidecar-state
        stepdown/stop-timeout: 0s  # written by manifests/budget
    spec:
      terminationGracePeriodSeconds: 840
      serviceAccountName: stepdown
      automountServiceAccountToken: false  # only the containers that need a token mount api-token
      enableServiceLinks: false  # a Service's variables would pass for settings: STEPDOWN_...
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001  # one user for both containers: the sidecar serves its own user on the socket
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:  # components/production adds the requirement; this remains if an overlay removes that
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: stepdown
                    app.kubernetes.io/component: broker
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: stepdown
              app.kubernetes.io/component: broker
      initContainers:
        # A native sidecar (restartPolicy: Always): it starts before the broker and is stopped after it. No preStop here:
        # it would run at the same moment as the broker's and end what that one waits for.
        - name: sidecar
          image: stepdown
          restartPolicy: Always
          command: [/usr/sbin/stepdown-sidecar]
          env:
            - name: STEPDOWN_SIDECAR_BROKER_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: STEPDOWN_SIDECAR_STOP_TIMEOUT
              valueFrom:
                fieldRef:
                  fieldPath: metadata.annotations['stepdown/stop-timeout']
          terminationMessagePolicy: FallbackToLogsOnError
          ports:
            - name: status
              containerPort: 9645
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests:
              cpu: 10m
              memory: 16Mi
            limits:
              memory: 64Mi
          volumeMounts:
            - name: config
              mountPath: /etc/stepdown
              readOnly: true
            - name: control
              mountPath: /run/stepdown-sidecar
            - name: sidecar-state
              mountPath: /var/lib/stepdown-sidecar
      containers:
        - name: broker
          image: stepdown
          command: [/usr/sbin/stepdown-broker, --config, /etc/stepdown/broker.yaml]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: STEPDOWN_BROKER_NAME  # its number is broker.id
              value: $(POD_NAME)
            - name: STEPDOWN_ADVERTISED_LISTENERS
              value: PLAINTEXT://$(POD_NAME).stepdown-brokers.$(POD_NAMESPACE).svc:9092
            - name: STEPDOWN_SIDECAR_BROKER_NAME  # for the preStop hook, as the next one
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
            - name: STEPDOWN_MEMORY_LIMIT_BYTES  # the broker derives its budgets from it
              valueFrom:
                resourceFieldRef:
                  resource: limits.memory
          terminationMessagePolicy: FallbackToLogsOnError  # a roll that fails shows the broker's own error
          ports:
            - name: kafka
              containerPort: 9092
            - name: admin
              containerPort: 9644
          lifecycle:
            preStop:
              exec:
                # SIGTERM comes when it has returned, or when the grace period is over.
                command: [/usr/libexec/stepdown/prestop, --result-file, /var/lib/stepdown-broker/last-stop.json]
          startupProbe:  # the admin listener opens when the logs are loaded; after a crash they are recovered first
            httpGet:
              port: admin
              path: /livez
            periodSeconds: 2
            failureThreshold: 900
          readinessProbe:  # serving, with its replicas in sync: the disruption budget counts ready pods
            httpGet:
              port: admin
              path: /readyz
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          livenessProbe:  # the process alone, never the cluster
            httpGet:
              port: admin
              path: /livez
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 90
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests:
              cpu: 500m
              memory: 1Gi
            limits:
              memory: 2Gi
          volumeMounts:
            - name: config
              mountPath: /etc/stepdown
              readOnly: true
            - name: control
              mountPath: /run/stepdown-sidecar
            - name: data
              mountPath: /var/lib/stepdown-broker
            - name: api-token
              mountPath: /var/run/secrets/kubernetes.io/serviceaccount
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: stepdown
        - name: control
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: sidecar-state
          emptyDir:
            sizeLimit: 16Mi
        - name: api-token
          projected:
            sources:
              - serviceAccountToken:
                  path: token
                  expirationSeconds: 3600
              - configMap:
                  name: kube-root-ca.crt
                  items:
                    - key: ca.crt
                      path: ca.crt
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 100Gi
