{{- with .Values.ingress }}{{ if .enabled -}}
{{- $name := include "holdfast.name" $ -}}
{{- $host := required "ingress.enabled requires ingress.host" .host -}}
# The dashboard and the HTTP API. Browsers keep the login cookie only over HTTPS.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls:
    - hosts: [{{ quote $host }}]
      {{- with .tlsSecret }}
      secretName: {{ quote . }}
      {{- end }}
  rules:
    - host: {{ quote $host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: { name: {{ $name }}-http, port: { name: http } }
{{- end }}{{ end }}
