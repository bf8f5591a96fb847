apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: stepdown
spec:
  template:
    spec:
      initContainers:
        - name: sidecar
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: STEPDOWN_SIDECAR_GATE_LISTENER
              value: :9443
            - name: STEPDOWN_SIDECAR_GATE_STATEFULSET
              value: $(POD_NAMESPACE)/stepdown
            - name: STEPDOWN_SIDECAR_GATE_TLS_CERT_FILE
              value: /etc/stepdown-gate/tls.crt
            - name: STEPDOWN_SIDECAR_GATE_TLS_KEY_FILE
              value: /etc/stepdown-gate/tls.key
          ports:
            - name: gate
              containerPort: 9443
          volumeMounts:
            - name: gate-certificate
              mountPath: /etc/stepdown-gate
              readOnly: true
            - name: api-token  # `kubectl scale` does not tell the gate the first ordinal
              mountPath: /var/run/secrets/kubernetes.io/serviceaccount
              readOnly: true
      volumes:
        - name: gate-certificate
          secret:
            secretName: stepdown-gate
