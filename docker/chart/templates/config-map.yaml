{{- $name := include "rast.name" . -}}
# The pods that an operator starts for a restore.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  {{- include "rast.metadata" (dict "root" .) | nindent 2 }}
data:
  {{- if .Values.backup.enabled }}
  backups: |
    {{- include "rast.idlePod" (dict "root" . "name" (printf "%s-backups" $name) "claim" (include "rast.backupClaim" .) "folder" "/backups") | nindent 4 }}
  {{- end }}
  restore: |
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: data-{{ $name }}-0
      {{- include "rast.metadata" (dict "root" .) | nindent 6 }}
    spec:
      {{- include "rast.claim" .Values.storage | nindent 6 }}
    ---
    {{- include "rast.idlePod" (dict "root" . "name" (printf "%s-restore" $name) "claim" (printf "data-%s-0" $name) "folder" "/data") | nindent 4 }}
