{{- $name := include "rast.name" . }}
{{- $waitMinutes := .Values.waitForQuorumMinutes | default 10 | int }}
{{- $affinity := .Values.affinity | default dict }}
{{- include "rast.checkValues" . -}}
# The nodes: pod 0 is node 1, and so on.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "rast.metadata" (dict "root" .) | nindent 2 }}
spec:
  # The members follow this number. The pods in --peers stay members, and need a majority.
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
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
      app.kubernetes.io/name: {{ $name }}
  template:
    metadata:
      {{- include "rast.metadata" (dict "root" . "labels" .Values.podLabels "annotations" .Values.podAnnotations) | nindent 6 }}
    spec:
      {{- include "rast.pod" . | nindent 6 }}
      # The limit of --wait-for-quorum, and a minute for --drain-time and the shutdown.
      terminationGracePeriodSeconds: {{ mul (add1 $waitMinutes) 60 }}
      affinity:
        {{- with $affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not (hasKey $affinity "podAntiAffinity") }}
        # If a machine with two of three nodes fails, the majority is lost.
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: {{ $name }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: {{ $name }}
          {{- end }}
        {{- end }}
      topologySpreadConstraints:
        {{- with .Values.topologySpreadConstraints }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: {{ $name }}
        {{- end }}
      containers:
        - name: rast
          {{- include "rast.container" . | nindent 10 }}
          args:
            - serve
            - --id=hostname
            - --advertise={{ include "rast.url" (dict "root" . "pod" "$(POD_NAME)") }}
            - --peers={{ include "rast.peers" . }}
            # Further pods join these peers when they start, and leave when they stop.
            - --auto-join
            # After SIGTERM, a node keeps running while the others have no quorum without it.
            - --wait-for-quorum={{ $waitMinutes }}m
            # All IPv4 and IPv6 addresses of the pod.
            - --listen=*:8001
            - --data=/data
            - --tls-cert=/tls/tls.crt
            - --tls-key=/tls/tls.key
            - --peer-tls-cert=/tls/tls.crt
            - --peer-tls-key=/tls/tls.key
            - --peer-tls-ca=/tls/ca.crt
            # Admits new pods, but not the other services that the CA may certify.
            - --peer-allow-name=*.{{ $name }}-peers.$(NAMESPACE).svc
            - --tokens=/tokens/tokens.json
            # Clients outside, for example with `kubectl port-forward`, cannot resolve the leader's name.
            - --redirect=no
            # A pod gets new connections for a moment after SIGTERM, until the service no longer names it.
            - --drain-time=5s
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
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
              value: {{ .Values.clusterName | default (printf "$(NAMESPACE)/%s" $name) | quote }}
            # For `kubectl exec POD -- rast status`. This token has no access to keys.
            - name: RAST_ENDPOINTS
              value: https://localhost:8001
            - name: RAST_CACERT
              value: /tls/ca.crt
            - name: RAST_TOKEN_FILE
              value: /tokens/metrics
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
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
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        # Mode 288 is 0440: the files belong to root, and the node reads them through fsGroup.
        - name: tls
          secret:
            secretName: {{ include "rast.tlsSecret" . }}
            defaultMode: 288
        - name: tokens
          projected:
            defaultMode: 288
            sources:
              - secret:
                  name: {{ include "rast.tokensSecret" . }}
                  items: [{key: tokens.json, path: tokens.json}]
              - secret:
                  name: {{ include "rast.tokensSecret" . }}
                  items: [{key: metrics, path: metrics}]
                  optional: true
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "rast.claim" .Values.storage | nindent 8 }}
