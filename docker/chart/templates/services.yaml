{{- $name := include "rast.name" . -}}
# The service for clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    app.kubernetes.io/name: {{ $name }}
  {{- /* After `helm upgrade --reuse-values`, values that are newer than the installation are missing. */}}
  {{- with (.Values.service).annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ (.Values.service).type | default "ClusterIP" }}
  selector:
    app.kubernetes.io/name: {{ $name }}
  ports:
    - name: https
      port: 8001
      targetPort: https
---
# All nodes, also without a leader: for peers, Prometheus, `rast status` and local reads.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels:
    app.kubernetes.io/name: {{ $name }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  # Nodes must find each other to become ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: {{ $name }}
  ports:
    - name: https
      port: 8001
      targetPort: https
---
# For node.sh: this name resolves while a pod is ready and not stopping.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-ready
  labels:
    app.kubernetes.io/name: {{ $name }}
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: {{ $name }}
  ports:
    - name: https
      port: 8001
      targetPort: https
