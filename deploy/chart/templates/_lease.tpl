{{/* Releases that watch the same namespaces share a lease, so that only one of them works. */}}
{{- define "fathom.lease" -}}
fathom-operator{{ with .Values.namespaces }}-{{ sortAlpha . | join "," | sha256sum | trunc 8 }}{{ end }}
{{- end }}
