{{- if .Values.metrics.enabled -}}
{{- $name := include "holdfast.name" . -}}
# Scrapes every node over TLS, with an access key that has only the permission `see`.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- toYaml (merge (dict) .Values.metrics.labels (dict "app" $name) (include "holdfast.labels" . | fromYaml)) | nindent 4 }}
spec:
  selector:
    matchLabels: { app: {{ $name }} }
  jobLabel: app
  endpoints:
    - port: http
      interval: {{ .Values.metrics.interval }}
      scheme: https
      authorization:
        credentials: { name: {{ $name }}-metrics, key: key }
      tlsConfig:
        # Every cluster key is valid for this name.
        serverName: holdfast
        ca:
          configMap: { name: {{ $name }}-ca, key: ca.crt }
{{- end }}
