{{- /* The secrets outlive the release, as its volumes do. To renew the certificate, delete its secret and upgrade. */}}
{{- if not (or .Values.tls.existingSecret .Values.tls.certManager.enabled) }}
{{- $name := include "rast.name" . }}
{{- $ca := (lookup "v1" "Secret" .Release.Namespace (printf "%s-ca" $name)).data }}
{{- $node := (lookup "v1" "Secret" .Release.Namespace (include "rast.tlsSecret" .)).data }}
{{- $missing := dict }}
{{- if not (or $ca $node) }}
{{- $new := genCA (printf "%s CA" $name) 3650 }}
{{- $ca = dict "tls.crt" (b64enc $new.Cert) "tls.key" (b64enc $new.Key) }}
{{- $_ := set $missing "ca" $ca }}
{{- end }}
{{- if not $node }}
{{- $signer := buildCustomCert (get $ca "tls.crt") (get $ca "tls.key") }}
{{- $new := genSignedCert $name (list "127.0.0.1") (include "rast.hosts" . | fromJsonArray) 825 $signer }}
{{- $_ := set $missing "tls" (dict "tls.crt" (b64enc $new.Cert) "tls.key" (b64enc $new.Key) "ca.crt" (get $ca "tls.crt")) }}
{{- end }}
{{- range $suffix, $data := $missing }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-{{ $suffix }}
  {{- include "rast.secretMetadata" $ | nindent 2 }}
type: kubernetes.io/tls
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}
