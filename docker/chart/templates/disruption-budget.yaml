{{- $name := include "rast.name" . -}}
# Allows Kubernetes to evict one node at a time, because two of three are the majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  {{- include "rast.metadata" (dict "root" .) | nindent 2 }}
spec:
  maxUnavailable: 1
  # Without a leader no pod is ready, and by default none could be evicted.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
