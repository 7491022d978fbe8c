{{/* The name of the StatefulSet, and the prefix of all other names. */}}
{{- define "rast.name" -}}
{{- $name := contains "rast" .Release.Name | ternary .Release.Name (printf "%s-rast" .Release.Name) -}}
{{- if gt (len $name) 45 }}{{ fail "The name of the release is too long for that of its jobs: use at most 40 characters." }}{{ end -}}
{{- $name -}}
{{- end }}

{{- define "rast.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "rast.name" .)) }}
{{- end }}

{{- define "rast.tokensSecret" -}}
{{ .Values.tokens.existingSecret | default (printf "%s-tokens" (include "rast.name" .)) }}
{{- end }}

{{- define "rast.backupClaim" -}}
{{ .Values.backup.storage.existingClaim | default (printf "%s-backups" (include "rast.name" .)) }}
{{- end }}

{{/* The DNS names of the certificate, as a JSON array. */}}
{{- define "rast.hosts" -}}
{{- $name := include "rast.name" . -}}
{{- $hosts := list "localhost" (printf "*.%s-peers.%s.svc" $name .Release.Namespace) -}}
{{- range $service := list $name (printf "%s-peers" $name) -}}
{{- $inNamespace := printf "%s.%s" $service $.Release.Namespace -}}
{{- $hosts = concat $hosts (list $service $inNamespace (printf "%s.svc" $inNamespace) (printf "%s.svc.cluster.local" $inNamespace)) -}}
{{- end -}}
{{- concat $hosts .Values.tls.extraHosts | toJson -}}
{{- end }}

{{/* Refuses changes of the running StatefulSet that would fail or take the quorum. */}}
{{- define "rast.checkUpgrade" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "rast.name" .) }}
{{- $sizes := list (first .spec.volumeClaimTemplates).spec.resources.requests.storage $.Values.storage.size }}
{{- /* Kubernetes rewrites quantities, so only those in one unit can be compared as text. */}}
{{- if and (regexMatch "^[0-9]+Gi [0-9]+Gi$" (join " " $sizes)) (ne (first $sizes) (last $sizes)) }}
{{- fail (printf "The StatefulSet has storage.size=%s, which cannot change. See 'Enlarge the volumes' in docs/operations/containers.md." (first $sizes)) }}
{{- end }}
{{- $ready := int .status.readyReplicas }}
{{- if and (eq (int .spec.template.spec.terminationGracePeriodSeconds) 60) $ready (lt $ready (int .spec.replicas)) $.Values.replicas }}
{{- fail "A pod is not ready, and those of chart 0.3.0 stop even if the quorum needs them. Repair it first, or accept an outage: set replicas=0, and then the number again." }}
{{- end }}
{{- end }}
{{- end }}

{{/*
The annotations of a generated secret, which is rendered only while it is missing. As a hook, it is no part of a
revision. So `helm rollback` cannot bring replaced credentials back, and `helm uninstall` keeps it.
*/}}
{{- define "rast.secretAnnotations" -}}
helm.sh/hook: pre-install,pre-upgrade
helm.sh/resource-policy: keep
{{- end }}

{{/* The settings that all pods share. */}}
{{- define "rast.pod" -}}
# rast never calls Kubernetes.
automountServiceAccountToken: false
# Otherwise Kubernetes sets variables such as RAST_PORT for the service, which conflict with rast's options.
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* The settings that all containers share. A backup and a restore need as much memory as a node. */}}
{{- define "rast.container" -}}
{{- $image := printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) -}}
image: {{ list $image .Values.image.digest | compact | join "@" | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
resources:
  {{- toYaml .Values.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* The specification of a claim, from the values `size` and `className`. */}}
{{- define "rast.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests:
    storage: {{ .size }}
{{- end }}

{{/* A pod that only waits for `kubectl exec`. Takes the root, the pod's name, a claim and its folder. */}}
{{- define "rast.idlePod" -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ .name }}
spec:
  {{- include "rast.pod" .root | nindent 2 }}
  terminationGracePeriodSeconds: 1
  containers:
    - name: shell
      {{- include "rast.container" .root | nindent 6 }}
      command: [sleep, infinity]
      volumeMounts:
        - name: files
          mountPath: {{ .folder }}
  volumes:
    - name: files
      persistentVolumeClaim:
        claimName: {{ .claim }}
{{- end }}

{{/* The specification of a job that takes one backup. */}}
{{- define "rast.backupJob" -}}
{{- $name := include "rast.name" . -}}
activeDeadlineSeconds: 3600
template:
  metadata:
    labels:
      app.kubernetes.io/name: {{ $name }}-backup
  spec:
    {{- include "rast.pod" . | nindent 4 }}
    restartPolicy: OnFailure
    containers:
      - name: backup
        {{- include "rast.container" . | nindent 8 }}
        args: [backup, /backups, --keep={{ .Values.backup.keep }}, --timeout=60s]
        env:
          - name: RAST_ENDPOINTS
            value: https://{{ $name }}:8001
          - name: RAST_CACERT
            value: /secrets/ca.crt
          - name: RAST_TOKEN_FILE
            value: /secrets/token
        volumeMounts:
          - name: backups
            mountPath: /backups
          - name: secrets
            mountPath: /secrets
            readOnly: true
    volumes:
      - name: backups
        persistentVolumeClaim:
          claimName: {{ include "rast.backupClaim" . }}
      - name: secrets
        projected:
          defaultMode: 288
          sources:
            - secret:
                name: {{ include "rast.tlsSecret" . }}
                items: [{key: ca.crt, path: ca.crt}]
            - secret:
                name: {{ include "rast.tokensSecret" . }}
                items: [{key: backup, path: token}]
{{- end }}
