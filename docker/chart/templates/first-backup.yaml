{{- $name := include "rast.name" . }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (include "rast.backupClaim" .) }}
{{- if and .Values.backup.enabled (not .Values.backup.storage.existingClaim) (not $claim) -}}
# Most storage classes bind a claim only when a pod uses it, and `helm install --wait` waits for that.
apiVersion: batch/v1
kind: Job
metadata:
  # A job cannot be changed, so its name follows its content.
  name: {{ $name }}-backup-{{ include "rast.backupJob" . | sha256sum | trunc 8 }}
  {{- include "rast.metadata" (dict "root" . "suffix" "-backup") | nindent 2 }}
spec:
  {{- include "rast.backupJob" . | nindent 2 }}
{{- end }}
