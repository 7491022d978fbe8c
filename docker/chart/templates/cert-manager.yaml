{{- if .Values.tls.certManager.enabled }}
{{- if .Values.tls.existingSecret }}{{ fail "Set only one of tls.existingSecret and tls.certManager.enabled." }}{{ end }}
{{- $name := include "rast.name" . -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  {{- include "rast.metadata" (dict "root" .) | nindent 2 }}
spec:
  secretName: {{ include "rast.tlsSecret" . }}
  commonName: {{ $name }}
  dnsNames: {{ include "rast.hosts" . }}
  {{- /* Another issuer may refuse addresses. */}}
  {{- if not .Values.tls.certManager.issuerRef }}
  ipAddresses: [127.0.0.1]
  {{- end }}
  # Peers show it as clients too.
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA}
  issuerRef: {{ .Values.tls.certManager.issuerRef | default (dict "name" (printf "%s-ca" $name)) | toJson }}
{{- if not .Values.tls.certManager.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-ca
  {{- include "rast.metadata" (dict "root" .) | nindent 2 }}
spec:
  ca:
    secretName: {{ $name }}-ca
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-ca
  {{- include "rast.metadata" (dict "root" .) | nindent 2 }}
spec:
  isCA: true
  secretName: {{ $name }}-ca
  commonName: {{ $name }} CA
  duration: 87600h
  # With a new key, the nodes would not trust each other until all have reloaded it.
  privateKey: {algorithm: ECDSA, rotationPolicy: Never}
  issuerRef:
    name: {{ $name }}-self-signed
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
  {{- include "rast.metadata" (dict "root" .) | nindent 2 }}
spec:
  selfSigned: {}
{{- end }}
{{- end }}
