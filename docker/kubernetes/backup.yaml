# Generated from docker/chart by scripts/manifests.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: rast-backups
  labels:
    app.kubernetes.io/name: rast-backup
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 20Gi
---
# Writes a verified backup, and then removes the oldest ones.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: rast-backup
  labels:
    app.kubernetes.io/name: rast-backup
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 3600
      template:
        metadata:
          labels:
            app.kubernetes.io/name: rast-backup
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
          restartPolicy: OnFailure
          containers:
            - name: backup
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
              args: [backup, /backups, --keep=14, --timeout=60s]
              env:
                - name: RAST_ENDPOINTS
                  value: https://rast:8001
                - name: RAST_CACERT
                  value: /secrets/ca.crt
                - name: RAST_TOKEN_FILE
                  value: /secrets/token
              volumeMounts:
                - name: backups
                  mountPath: /backups
                - name: secrets
                  mountPath: /secrets
                  readOnly: true
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: rast-backups
            - name: secrets
              projected:
                defaultMode: 288
                sources:
                  - secret:
                      name: rast-tls
                      items: [{key: ca.crt, path: ca.crt}]
                  - secret:
                      name: rast-tokens
                      items: [{key: backup, path: token}]
