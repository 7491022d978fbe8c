{{- if not (or .Values.tokens.existingSecret (lookup "v1" "Secret" .Release.Namespace (include "rast.tokensSecret" .))) }}
{{- $data := dict }}
{{- $tokens := list }}
{{- $all := dict "admin" (dict "admin" true) "backup" (dict "backup" true) "metrics" dict }}
{{- range $name, $rights := $all }}
{{- $secret := printf "rast_%s" (randBytes 32 | sha256sum) }}
{{- $_ := set $data $name (b64enc $secret) }}
{{- $tokens = append $tokens (merge (dict "name" $name "sha256" (sha256sum $secret) "grants" list) $rights) }}
{{- end }}
{{- $_ := set $data "tokens.json" (dict "tokens" $tokens | toJson | b64enc) -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "rast.tokensSecret" . }}
  {{- include "rast.secretMetadata" . | nindent 2 }}
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
