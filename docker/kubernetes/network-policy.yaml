# Generated from docker/chart by scripts/manifests.
# In addition to tokens, limits the pods that can connect. It needs a cluster network that enforces policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rast
  labels:
    app.kubernetes.io/name: rast
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: rast
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchExpressions:
              - {key: app.kubernetes.io/name, operator: In, values: [rast, rast-backup]}
        - podSelector:
            matchLabels:
              rast-client: "true"
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              app.kubernetes.io/name: prometheus
      ports:
        - port: https
