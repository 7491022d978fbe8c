# In addition to tokens, admits only the nodes, and pods of this namespace with the label rast-client. It needs a
# cluster network that enforces policies.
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
            matchLabels:
              app.kubernetes.io/name: rast
        - podSelector:
            matchLabels:
              rast-client: "true"
      ports:
        - port: https
