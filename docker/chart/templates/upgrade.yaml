{{- /*
The upgrade from chart 0.4.0. Its pods run a hook before they stop, which needs the script in the ConfigMap, the token
`nodes`, and the service below. The first `helm upgrade` after their end removes all but the token.
*/}}
{{- define "rast.upgradeJob" -}}
{{- $name := include "rast.name" . -}}
activeDeadlineSeconds: 86400
template:
  metadata:
    {{- include "rast.metadata" (dict "root" . "suffix" "-upgrade") | nindent 4 }}
  spec:
    {{- include "rast.helperPod" . | nindent 4 }}
    restartPolicy: OnFailure
    terminationGracePeriodSeconds: 1
    containers:
      - name: add-members
        {{- include "rast.image" . | nindent 8 }}
        resources:
          requests: {cpu: 10m, memory: 128Mi}
          limits: {memory: 128Mi}
        command:
          - sh
          - -c
          - |
            # Waits for the new pod, because the old one would leave again. A node of 0.4.0 reports no time.
            add() {
              until rast status --output json --endpoints "$2" 2>&1 | grep -q "^{\"id\":$1,.*\"time\":"; do sleep 2; done
              until rast members add "$1" --url "$2" --role voter; do sleep 2; done
            }
            {{- range $number := untilStep 3 (int .Values.replicas) 1 }}
            add {{ add1 $number }} {{ include "rast.url" (dict "root" $ "pod" (printf "%s-%d" $name $number)) }} &
            {{- end }}
            wait
        env:
          - name: NAMESPACE
            value: {{ quote .Release.Namespace }}
          - name: RAST_ENDPOINTS
            value: https://{{ $name }}:8001
          - name: RAST_CACERT
            value: /secrets/ca.crt
          - name: RAST_TOKEN_FILE
            value: /secrets/token
        volumeMounts:
          - name: secrets
            mountPath: /secrets
            readOnly: true
    volumes:
      {{- include "rast.clientSecrets" (dict "root" . "token" "nodes") | nindent 6 }}
{{- end }}

{{- if include "rast.hasOldPods" . }}
{{- $name := include "rast.name" . -}}
# Without this name, the hook of an old pod does not wait for the quorum.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-ready
  {{- include "rast.metadata" (dict "root" .) | nindent 2 }}
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: {{ $name }}
  ports:
    - name: https
      port: 8001
      targetPort: https
{{- if gt (int .Values.replicas) 3 }}
---
# From the fourth on, an old pod removes its member when it stops. A leader of 0.4.0 adds it again only for an admin.
apiVersion: batch/v1
kind: Job
metadata:
  # A job cannot be changed, so its name follows its content.
  name: {{ $name }}-upgrade-{{ include "rast.upgradeJob" . | sha256sum | trunc 8 }}
  {{- include "rast.metadata" (dict "root" . "suffix" "-upgrade") | nindent 2 }}
spec:
  {{- include "rast.upgradeJob" . | nindent 2 }}
{{- end }}
{{- end }}
