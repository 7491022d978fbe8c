{{- if .Values.serviceMonitor.enabled }}
{{- $name := include "rast.name" . -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  {{- include "rast.metadata" (dict "root" . "labels" .Values.serviceMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: https
      scheme: https
      interval: {{ .Values.serviceMonitor.interval }}
      authorization:
        credentials: {name: {{ include "rast.tokensSecret" . }}, key: metrics}
      tlsConfig:
        serverName: {{ $name }}
        ca:
          secret: {name: {{ include "rast.tlsSecret" . }}, key: ca.crt}
      relabelings:
        # The alerts expect one job for each cluster, with a name that begins with `rast`.
        - {action: replace, targetLabel: job, replacement: rast/{{ .Release.Namespace }}/{{ $name }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
