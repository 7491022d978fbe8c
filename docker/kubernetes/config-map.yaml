# Generated from docker/chart by scripts/manifests.
# The pods that an operator starts for a restore.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rast
  labels:
    app.kubernetes.io/name: rast
data:
  backups: |
    apiVersion: v1
    kind: Pod
    metadata:
      name: rast-backups
      labels:
        app.kubernetes.io/name: rast-shell
    spec:
      # rast never calls Kubernetes.
      automountServiceAccountToken: false
      # Otherwise Kubernetes sets variables such as RAST_PORT for the service, which conflict with rast's options.
      enableServiceLinks: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 1
      containers:
        - name: shell
          image: "rast:0.11.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 250m
              memory: 1Gi
          command: [sleep, infinity]
          volumeMounts:
            - name: files
              mountPath: /backups
      volumes:
        - name: files
          persistentVolumeClaim:
            claimName: rast-backups
  restore: |
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: data-rast-0
      labels:
        app.kubernetes.io/name: rast
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 10Gi
    ---
    apiVersion: v1
    kind: Pod
    metadata:
      name: rast-restore
      labels:
        app.kubernetes.io/name: rast-shell
    spec:
      # rast never calls Kubernetes.
      automountServiceAccountToken: false
      # Otherwise Kubernetes sets variables such as RAST_PORT for the service, which conflict with rast's options.
      enableServiceLinks: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 1
      containers:
        - name: shell
          image: "rast:0.11.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 250m
              memory: 1Gi
          command: [sleep, infinity]
          volumeMounts:
            - name: files
              mountPath: /data
      volumes:
        - name: files
          persistentVolumeClaim:
            claimName: data-rast-0
