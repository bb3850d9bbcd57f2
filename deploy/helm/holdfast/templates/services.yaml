{{- $name := include "holdfast.name" . -}}
{{- $compatPorts := include "holdfast.compatPorts" . | fromYaml -}}
# Headless: `{{ $name }}` resolves to all nodes, and `{{ $name }}-0.{{ $name }}` to one.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    app: {{ $name }}
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Nodes must find each other to elect a leader, and no node is ready without a leader.
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  ports:
    - { name: rpc, port: 7081 }
    - { name: http, port: 8081 }
    - { name: raft, port: 9081 }
    {{- range $protocol, $port := $compatPorts }}
    - { name: {{ $protocol }}, port: {{ $port }} }
    {{- end }}
{{- range $protocol, $port := merge (dict "http" 8081) $compatPorts }}
---
# One address that balances across the ready nodes.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $protocol }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
spec:
  selector: { app: {{ $name }} }
  ports:
    - { name: {{ $protocol }}, port: {{ $port }}, targetPort: {{ $protocol }} }
{{- end }}
