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
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_UID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.uid
            - name: STEPDOWN_SIDECAR_KUBERNETES_POD
              value: $(POD_NAMESPACE)/$(POD_NAME)/$(POD_UID)
          volumeMounts:
            - name: api-token
              mountPath: /var/run/secrets/kubernetes.io/serviceaccount
              readOnly: true
