# Three nodes: rast-0, rast-1 and rast-2 are nodes 1, 2 and 3. They need the secrets rast-tls and rast-tokens, which
# docs/operations/containers.md creates.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rast
  labels:
    app.kubernetes.io/name: rast
spec:
  # `kubectl scale` does not change the members of the cluster.
  replicas: 3
  serviceName: rast-peers
  # Start all nodes at once, because none is ready before a majority runs.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 10
  # Always keep the volumes: a lost one can be restored only while a majority has its data.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: rast
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rast
    spec:
      # rast never calls Kubernetes.
      automountServiceAccountToken: false
      # Otherwise Kubernetes sets variables such as RAST_PORT for the service, which conflict with rast's options.
      enableServiceLinks: false
      # On SIGTERM, a node serves requests for --drain-time, then finishes the last ones for at most 5 s.
      terminationGracePeriodSeconds: 30
      affinity:
        # If a machine with two nodes fails, the majority is lost.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: rast
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: rast
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: rast
          # Use the name in your registry with a version, not `latest`.
          image: rast:0.1.0
          imagePullPolicy: IfNotPresent
          args:
            - serve
            - --id=hostname
            # All IPv4 and IPv6 addresses of the pod.
            - --listen=*:8001
            - --data=/data
            # Names that end in `svc` resolve in all namespaces, with any cluster domain.
            - >-
              --peers=1=https://rast-0.rast-peers.$(NAMESPACE).svc:8001,2=https://rast-1.rast-peers.$(NAMESPACE).svc:8001,3=https://rast-2.rast-peers.$(NAMESPACE).svc:8001
            - --tls-cert=/tls/tls.crt
            - --tls-key=/tls/tls.key
            - --peer-tls-cert=/tls/tls.crt
            - --peer-tls-key=/tls/tls.key
            - --peer-tls-ca=/tls/ca.crt
            - --tokens=/tokens/tokens.json
            # Clients outside, for example with `kubectl port-forward`, cannot resolve the leader's name.
            - --redirect=no
            # A pod gets new connections for a moment after SIGTERM, until the service no longer names it.
            - --drain-time=5s
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # For client commands in the pod.
            - name: RAST_ENDPOINTS
              value: https://localhost:8001
            - name: RAST_CACERT
              value: /tls/ca.crt
          ports:
            - name: https
              containerPort: 8001
          # A node responds while it loads its data. The other probes start after the first success, within ten minutes.
          startupProbe:
            httpGet:
              path: /livez
              port: https
              scheme: HTTPS
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          # Liveness does not depend on quorum, peers or disk.
          livenessProbe:
            httpGet:
              path: /livez
              port: https
              scheme: HTTPS
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready means that the node knows a leader and has applied nearly all entries.
          readinessProbe:
            httpGet:
              path: /readyz
              port: https
              scheme: HTTPS
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            # All keys and values are in memory, so its size limits the data.
            requests:
              cpu: 250m
              memory: 1Gi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            # Without subPath, Kubernetes updates these files when a secret changes, and the node reloads them.
            - name: tls
              mountPath: /tls
              readOnly: true
            - name: tokens
              mountPath: /tokens
              readOnly: true
      volumes:
        # Mode 288 is 0440: the files belong to root, and the node reads them through fsGroup.
        - name: tls
          secret:
            secretName: rast-tls
            defaultMode: 288
        - name: tokens
          secret:
            secretName: rast-tokens
            defaultMode: 288
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        # Use a disk with fast syncs, because every write waits for them on a majority.
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
