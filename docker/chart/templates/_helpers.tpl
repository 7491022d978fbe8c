{{/* After `helm upgrade --reuse-values`, values that are newer than the installation are missing. Templates allow that. */}}

{{/* The name of the StatefulSet, and the prefix of all other names. */}}
{{- define "rast.name" -}}
{{- $chart := .Values.nameOverride | default "rast" -}}
{{- $name := contains $chart .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $chart) -}}
{{- $name = .Values.fullnameOverride | default $name -}}
{{- if gt (len $name) 45 -}}
{{- fail (printf "The name %s is too long for those of its jobs. Set fullnameOverride to at most 45 characters." $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/*
The labels and annotations of a resource. Takes `root`, and optionally further `labels` and `annotations`, and a `suffix`
for the name label. Selectors use that label, so no value overrides it.
*/}}
{{- define "rast.metadata" -}}
{{- $own := dict "app.kubernetes.io/name" (print (include "rast.name" .root) (.suffix | default "")) -}}
labels:
  {{- merge $own (.labels | default dict) (.root.Values.commonLabels | default dict) | toYaml | nindent 2 }}
{{- with merge dict (.annotations | default dict) (.root.Values.commonAnnotations | default dict) }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* Empty for the namespace's default. */}}
{{- define "rast.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ .name | default (.create | default false | ternary (include "rast.name" $) "") }}{{ end -}}
{{- end }}

{{/* The URL of a node. Takes the root and the pod's name. Names that end in `svc` resolve with any cluster domain. */}}
{{- define "rast.url" -}}
https://{{ .pod }}.{{ include "rast.name" .root }}-peers.$(NAMESPACE).svc:8001
{{- end }}

{{/* The value of --peers: the pods that create the cluster. */}}
{{- define "rast.peers" -}}
{{- range $number := until (eq (int .Values.replicas) 1 | ternary 1 3) -}}
{{- if $number }},{{ end -}}
{{ add1 $number }}={{ include "rast.url" (dict "root" $ "pod" (printf "%s-%d" (include "rast.name" $) $number)) }}
{{- end -}}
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

{{/* Refuses values that would fail, or lose the quorum. */}}
{{- define "rast.checkValues" -}}
{{- if eq (int .Values.replicas) 2 }}
{{- fail "replicas must be 0, 1, or at least 3: two nodes tolerate no failure, and stop with either one." }}
{{- end }}
{{- $second := printf "data-%s-1" (include "rast.name" .) }}
{{- if and (eq (int .Values.replicas) 1) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $second) }}
{{- fail (printf "replicas=1 would lose the quorum: the claim %s belongs to another member. See 'One node' in docs/operations/containers.md." $second) }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "rast.name" .) }}
{{- $sizes := list (first .spec.volumeClaimTemplates).spec.resources.requests.storage $.Values.storage.size }}
{{- /* Kubernetes rewrites quantities, so only those in one unit can be compared as text. */}}
{{- if and (regexMatch "^[0-9]+Gi [0-9]+Gi$" (join " " $sizes)) (ne (first $sizes) (last $sizes)) }}
{{- fail (printf "The StatefulSet has storage.size=%s, which cannot change. See 'Enlarge the volumes' in docs/operations/containers.md." (first $sizes)) }}
{{- end }}
{{- end }}
{{- end }}

{{/*
The metadata of a generated secret, which is rendered only while it is missing. As a hook, it is no part of a
revision. So `helm rollback` cannot bring replaced credentials back, and `helm uninstall` keeps it.
*/}}
{{- define "rast.secretMetadata" -}}
{{- $annotations := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/resource-policy" "keep" -}}
{{- include "rast.metadata" (dict "root" . "annotations" $annotations) -}}
{{- end }}

{{/* The settings that all pods share. */}}
{{- define "rast.pod" -}}
# rast never calls Kubernetes.
automountServiceAccountToken: false
{{- with include "rast.serviceAccount" . }}
serviceAccountName: {{ quote . }}
{{- end }}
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

{{/* The settings of the pods that are no nodes. The first pod that uses a volume decides on its zone. */}}
{{- define "rast.helperPod" -}}
{{- include "rast.pod" . }}
{{- with (.Values.affinity).nodeAffinity }}
affinity:
  nodeAffinity:
    {{- toYaml . | nindent 4 }}
{{- end }}
{{- end }}

{{/* The settings that all containers share. A backup and a restore need as much memory as a node. */}}
{{- define "rast.container" -}}
{{- include "rast.image" . }}
resources:
  {{- toYaml .Values.resources | nindent 2 }}
{{- end }}

{{/* The image, and the restrictions under which it runs. */}}
{{- define "rast.image" -}}
{{- $image := printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) -}}
image: {{ list $image .Values.image.digest | compact | join "@" | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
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
  {{- include "rast.metadata" (dict "root" .root "suffix" "-shell") | nindent 2 }}
spec:
  {{- include "rast.helperPod" .root | nindent 2 }}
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
    {{- include "rast.metadata" (dict "root" . "suffix" "-backup") | nindent 4 }}
  spec:
    {{- include "rast.helperPod" . | nindent 4 }}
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
