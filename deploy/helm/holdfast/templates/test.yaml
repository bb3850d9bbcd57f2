{{- $name := include "holdfast.name" . -}}
{{- $identity := .Values.workloadIdentity -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-test
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
---
# Acquires a lock as an application does, with a service-account token if workload identity is enabled.
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.jobLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    {{- with include "holdfast.jobAnnotations" . }}
    {{- nindent 4 . }}
    {{- end }}
spec:
  restartPolicy: Never
  serviceAccountName: {{ $name }}-test
  automountServiceAccountToken: false
  {{- include "holdfast.pod" . | nindent 2 }}
  containers:
    - name: test
      {{- include "holdfast.container" . | nindent 6 }}
      # Exit code 69 means that no node responded, which may be temporary.
      command:
        - sh
        - -c
        - |
          for attempt in 1 2 3 4 5 6 7 8; do
            holdfast run helm-test --ttl 1m --wait 2m -- sh -c 'echo "Acquired a lock with token $HOLDFAST_TOKEN"'
            code=$?
            [ "$code" = 69 ] || break
            sleep 2
          done
          exit "$code"
      env:
        - { name: HOLDFAST_NODES, value: {{ include "holdfast.nodes" . | quote }} }
        {{- if $identity.enabled }}
        - { name: HOLDFAST_KEY_FILE, value: /etc/holdfast-key/token }
        - { name: HOLDFAST_CA_FILE, value: /etc/holdfast-key/ca.crt }
        {{- else }}
        - { name: HOLDFAST_CLUSTER_KEY_FILE, value: /etc/holdfast-key/cluster.pem }
        {{- end }}
      resources:
        {{- toYaml .Values.jobResources | nindent 8 }}
      volumeMounts:
        - { name: key, mountPath: /etc/holdfast-key, readOnly: true }
  volumes:
    {{- if $identity.enabled }}
    - name: key
      projected:
        sources:
          - serviceAccountToken: { audience: {{ $identity.audience | quote }}, path: token }
          - configMap: { name: {{ $name }}-ca }
    {{- else }}
    {{- include "holdfast.keyVolume" . | nindent 4 }}
    {{- end }}
