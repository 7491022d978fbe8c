# The values of the chart, which docs/operations/containers.md explains.

# The number of nodes: 3, 5 or 7, or 1 for development. Changing it changes the members. 0 stops the cluster, and keeps
# its data.
replicas: 3

# A stopping pod waits for at most this long while the others have no quorum without it. Its grace period is one minute
# longer.
waitForQuorumMinutes: 10

# Only for the `condition` of a parent chart. This chart reads neither it nor `global`.
enabled: true

# Resources are named RELEASE-rast, or RELEASE if that contains "rast". The first value replaces "rast", and the second the
# whole name. Set them at the installation: another name is another cluster, with empty volumes.
nameOverride: ""
fullnameOverride: ""

# For all resources and pods, except the claims of the nodes.
commonLabels: {}
commonAnnotations: {}

# Shown by the dashboard and by commands, such as production. Empty: NAMESPACE/NAME.
clusterName: ""

image:
  # The name in your registry.
  repository: rast
  # Empty: the chart's version.
  tag: ""
  # Such as sha256:…, to pin the image.
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Further options of `rast serve`, such as --election-timeout=1s.
extraArgs: []
# For the container of the nodes, in the notation of Kubernetes.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# All keys and values are in memory, so its limit sets the size of the store.
resources:
  requests:
    cpu: 250m
    memory: 1Gi
  limits:
    memory: 1Gi

# Use a class with fast syncs, because every write waits for them on a majority. A later change of the size needs the
# steps of the manual.
storage:
  size: 10Gi
  className: ""

# `required` gives each node its own machine. With `preferred`, the loss of one machine can stop the cluster.
antiAffinity: required
# For the nodes. A podAntiAffinity replaces the rule above. A nodeAffinity applies to all pods.
affinity: {}
# For the nodes. Empty: spread over the zones, where possible.
topologySpreadConstraints: []
podLabels: {}
podAnnotations: {}

# For all pods.
nodeSelector: {}
tolerations: []
priorityClassName: ""

# For all pods. rast needs no rights in Kubernetes, and gets no token of this account.
serviceAccount:
  create: false
  # Empty: the name of the StatefulSet with `create`, else the namespace's default.
  name: ""
  annotations: {}

# For all pods. On OpenShift, set the three ids to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# By default, Helm makes a CA and a certificate at the installation, and keeps them.
tls:
  # Instead, a secret with tls.crt, tls.key and ca.crt.
  existingSecret: ""
  certManager:
    enabled: false
    # Empty: a CA for this cluster alone.
    issuerRef: {}
  # Further DNS names for the certificate.
  extraHosts: []

# By default, Helm makes the tokens at the installation, and keeps them.
tokens:
  # Instead, a secret with tokens.json, and with the tokens `backup` and `metrics`.
  existingSecret: ""

backup:
  enabled: true
  schedule: "17 3 * * *"
  keep: 14
  # Choose storage that does not fail with that of the nodes.
  storage:
    size: 20Gi
    className: ""
    existingClaim: ""

# Clients outside also need an entry in networkPolicy.from, and their name for the service in tls.extraHosts.
service:
  # ClusterIP, NodePort or LoadBalancer.
  type: ClusterIP
  annotations: {}

# For HTTP, not gRPC. networkPolicy.from must admit the controller.
ingress:
  enabled: false
  className: ""
  host: ""
  # The secret with the certificate for this host. Empty: the controller's default.
  tlsSecret: ""
  # The controller must speak HTTPS to the nodes, and have the settings of docs/operations/proxies.md. For ingress-nginx:
  #   nginx.ingress.kubernetes.io/backend-protocol: HTTPS
  #   nginx.ingress.kubernetes.io/proxy-body-size: 4m
  #   nginx.ingress.kubernetes.io/proxy-next-upstream: "off"
  annotations: {}

# Needs the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}

networkPolicy:
  enabled: true
  # The pods that may connect, besides those of the chart.
  from:
    - podSelector:
        matchLabels:
          rast-client: "true"
    - namespaceSelector: {}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: prometheus
