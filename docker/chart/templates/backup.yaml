{{- if .Values.backup.enabled }}
{{- $name := include "rast.name" . -}}
# Writes a verified backup, and then removes the oldest ones.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  {{- include "rast.metadata" (dict "root" . "suffix" "-backup") | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      {{- include "rast.backupJob" . | nindent 6 }}
{{- if not .Values.backup.storage.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "rast.backupClaim" . }}
  {{- include "rast.metadata" (dict "root" . "suffix" "-backup" "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
spec:
  {{- include "rast.claim" .Values.backup.storage | nindent 2 }}
{{- end }}
{{- end }}
