# Keep comments out of the body: kustomize garbles them when it patches JSON or flow-style YAML.
# - A drain deadline of 0 is the whole grace period except drain.reserve. To change the grace period, set
#   TERMINATION_GRACE_PERIOD_SECONDS in both containers too. Time beyond that value is left to Kafka's own shutdown.
# - runAsUser is Kafka's user, because the control socket accepts only root and the sidecar's own.
# - The ConfigMap holds sidecar.yaml; the Secret holds client.properties and its certificates.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: any
spec:
  template:
    spec:
      terminationGracePeriodSeconds: 840
      initContainers:
        - name: stepdown-install
          image: stepdown
          command: [/usr/libexec/stepdown/stepdown-hook, install, /run/stepdown-sidecar/hook]
          securityContext:
            runAsUser: 1000
            allowPrivilegeEscalation: false
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
            seccompProfile:
              type: RuntimeDefault
          resources:
            requests:
              cpu: 10m
              memory: 24Mi
            limits:
              memory: 64Mi
          volumeMounts:
            - name: stepdown-control
              mountPath: /run/stepdown-sidecar
        - name: stepdown-sidecar
          image: stepdown
          restartPolicy: Always
          command: [/usr/sbin/stepdown-sidecar]
          env:
            - name: STEPDOWN_SIDECAR_BROKER_KIND
              value: kafka
            - name: STEPDOWN_SIDECAR_BROKER_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: STEPDOWN_SIDECAR_HTTP_LISTENER
              value: ":9645"
            - name: STEPDOWN_SIDECAR_DRAIN_DEADLINE
              value: "0"
            - name: TERMINATION_GRACE_PERIOD_SECONDS
              value: "840"
          ports:
            - name: stepdown
              containerPort: 9645
          securityContext:
            runAsUser: 1000
            allowPrivilegeEscalation: false
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
            seccompProfile:
              type: RuntimeDefault
          resources:
            requests:
              cpu: 10m
              memory: 24Mi
            limits:
              memory: 64Mi
          volumeMounts:
            - name: stepdown-config
              mountPath: /etc/stepdown
              readOnly: true
            - name: stepdown-control
              mountPath: /run/stepdown-sidecar
            - name: stepdown-state
              mountPath: /var/lib/stepdown-sidecar
      containers:
        - name: kafka
          env:
            - name: TERMINATION_GRACE_PERIOD_SECONDS
              value: "840"
          lifecycle:
            postStart:
              $patch: replace
              exec:
                command: [/run/stepdown-sidecar/hook, poststart]
            preStop:
              $patch: replace
              exec:
                command: [/run/stepdown-sidecar/hook, prestop]
          volumeMounts:
            - name: stepdown-control
              mountPath: /run/stepdown-sidecar
      volumes:
        - name: stepdown-config
          projected:
            sources:
              - configMap:
                  name: stepdown-kafka
              - secret:
                  name: stepdown-kafka
                  optional: true
        - name: stepdown-control
          emptyDir:
            medium: Memory
            sizeLimit: 8Mi
        - name: stepdown-state
          emptyDir:
            medium: Memory
            sizeLimit: 2Mi
