# Generated from docker/chart by scripts/manifests.
# The service for clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: rast
  labels:
    app.kubernetes.io/name: rast
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: rast
  ports:
    - name: https
      port: 8001
      targetPort: https
---
# All nodes, also without a leader: for peers, Prometheus, `rast status` and local reads.
apiVersion: v1
kind: Service
metadata:
  name: rast-peers
  labels:
    app.kubernetes.io/component: peers
    app.kubernetes.io/name: rast
spec:
  clusterIP: None
  # Nodes must find each other to become ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: rast
  ports:
    - name: https
      port: 8001
      targetPort: https
