# Allows Kubernetes to evict one node at a time, because two of three are the majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rast
  labels:
    app.kubernetes.io/name: rast
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: rast
