# Generated from docker/chart by scripts/manifests.
# The nodes: pod 0 is node 1, and so on.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rast
  labels:
    app.kubernetes.io/name: rast
spec:
  # The members follow this number. The pods in --peers stay members, and need a majority.
  replicas: 3
  serviceName: rast-peers
  # Start all nodes at once, because none is ready before a majority runs.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    # With a partition, a pod that is deleted during an update returns with the new settings, which may repair it.
    rollingUpdate:
      partition: 0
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
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      # The limit of --wait-for-quorum, and a minute for --drain-time and the shutdown.
      terminationGracePeriodSeconds: 660
      affinity:
        # If a machine with two of three nodes fails, the majority is lost.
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
      containers:
        - name: rast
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
          args:
            - serve
            - --id=hostname
            - --advertise=https://$(POD_NAME).rast-peers.$(NAMESPACE).svc:8001
            - --peers=1=https://rast-0.rast-peers.$(NAMESPACE).svc:8001,2=https://rast-1.rast-peers.$(NAMESPACE).svc:8001,3=https://rast-2.rast-peers.$(NAMESPACE).svc:8001
            # Further pods join these peers when they start, and leave when they stop.
            - --auto-join
            # After SIGTERM, a node keeps running while the others have no quorum without it.
            - --wait-for-quorum=10m
            # All IPv4 and IPv6 addresses of the pod.
            - --listen=*:8001
            - --data=/data
            - --tls-cert=/tls/tls.crt
            - --tls-key=/tls/tls.key
            - --peer-tls-cert=/tls/tls.crt
            - --peer-tls-key=/tls/tls.key
            - --peer-tls-ca=/tls/ca.crt
            # Admits new pods, but not the other services that the CA may certify.
            - --peer-allow-name=*.rast-peers.$(NAMESPACE).svc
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
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: RAST_CLUSTER_NAME
              value: "$(NAMESPACE)/rast"
            # For `kubectl exec POD -- rast status`. This token has no access to keys.
            - name: RAST_ENDPOINTS
              value: https://localhost:8001
            - name: RAST_CACERT
              value: /tls/ca.crt
            - name: RAST_TOKEN_FILE
              value: /tokens/metrics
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
            terminationGracePeriodSeconds: 60
          # Liveness does not depend on quorum, peers or disk.
          livenessProbe:
            httpGet:
              path: /livez
              port: https
              scheme: HTTPS
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 60
          # Ready means that the node knows a leader and has applied nearly all entries.
          readinessProbe:
            httpGet:
              path: /readyz
              port: https
              scheme: HTTPS
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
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
          projected:
            defaultMode: 288
            sources:
              - secret:
                  name: rast-tokens
                  items: [{key: tokens.json, path: tokens.json}]
              - secret:
                  name: rast-tokens
                  items: [{key: metrics, path: metrics}]
                  optional: true
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
