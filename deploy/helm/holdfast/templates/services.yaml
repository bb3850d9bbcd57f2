{{- $name := include "holdfast.name" . -}}
{{- $compatPorts := include "holdfast.compatPorts" . | fromYaml -}}
{{- $service := .Values.service -}}
# Headless: `{{ $name }}` resolves to all nodes, and `{{ $name }}-0.{{ $name }}` to one.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    app: {{ $name }}
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Nodes must find each other to elect a leader, and no node is ready without a leader.
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  {{- range $key, $value := pick $service "ipFamilyPolicy" "ipFamilies" }}{{ if $value }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}{{ end }}
  # A port named `http` also serves TLS, which a service mesh would reject unless it treats the port as TCP.
  ports:
    - { name: rpc, port: 7081, appProtocol: tcp }
    - { name: http, port: 8081, appProtocol: tcp }
    - { name: raft, port: 9081, appProtocol: tcp }
    {{- range $protocol, $port := $compatPorts }}
    - { name: {{ $protocol }}, port: {{ $port }}, appProtocol: tcp }
    {{- end }}
{{- range $protocol, $port := merge (dict "http" 8081) $compatPorts }}
---
# One address that balances across the ready nodes.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $protocol }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
  {{- with $service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- range $key, $value := omit $service "annotations" }}{{ if $value }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}{{ end }}
  selector: { app: {{ $name }} }
  ports:
    - { name: {{ $protocol }}, port: {{ $port }}, targetPort: {{ $protocol }}, appProtocol: tcp }
{{- end }}
