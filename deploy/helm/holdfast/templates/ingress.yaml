{{- with .Values.ingress }}{{ if .enabled -}}
{{- $name := include "holdfast.name" $ -}}
{{- $host := required "ingress.enabled requires ingress.host" .host -}}
{{- if not (or .backendTls (eq (toString $.Values.settings.plainHttp) "proxied")) -}}
  {{- fail "ingress.enabled: the controller would forward access keys to the nodes in plaintext. Make it use HTTPS with ingress.annotations, such as nginx.ingress.kubernetes.io/backend-protocol: HTTPS, and set ingress.backendTls. To accept plaintext instead, set settings.plainHttp to proxied" -}}
{{- end -}}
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
