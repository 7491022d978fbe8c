{{- $name := include "rast.name" . -}}
# The service for clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{- include "rast.metadata" (dict "root" . "annotations" (.Values.service).annotations) | nindent 2 }}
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
  {{- include "rast.metadata" (dict "root" . "labels" (dict "app.kubernetes.io/component" "peers")) | nindent 2 }}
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
