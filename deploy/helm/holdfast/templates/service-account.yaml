{{- if .Values.workloadIdentity.enabled -}}
# The nodes need no role: every service account may read the public keys that sign tokens.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "holdfast.name" . }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
{{- end }}
