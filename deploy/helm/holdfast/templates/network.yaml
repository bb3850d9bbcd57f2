{{- if .Values.networkPolicy.enabled -}}
{{- $name := include "holdfast.name" . -}}
# Allows traffic between nodes. Client pods, in any namespace, need the label `holdfast-client: "true"`.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: { app: {{ $name }} }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: { app: {{ $name }} }
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels: { holdfast-client: "true" }
      ports:
        - { port: rpc }
        - { port: http }
        {{- range $protocol, $_ := include "holdfast.compatPorts" . | fromYaml }}
        - { port: {{ $protocol }} }
        {{- end }}
    # Prometheus.
    - from:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: {{ .Values.networkPolicy.monitoringNamespace | quote }} }
      ports:
        - { port: http }
    {{- with .Values.ingress }}{{ if .enabled }}
    # The ingress controller.
    - from:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: {{ required "ingress.enabled requires ingress.controllerNamespace, which the network policy admits" .controllerNamespace | quote }} }
      ports:
        - { port: http }
    {{- end }}{{ end }}
    {{- with .Values.networkPolicy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
