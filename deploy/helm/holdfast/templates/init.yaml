{{/* Whether this installation generates its cluster key. An upgrade after a failed install keeps that install's answer. */}}
{{- define "holdfast.isKeyGenerated" -}}
{{- $secret := lookup "v1" "Secret" .Release.Namespace (include "holdfast.keySecret" .) -}}
{{- $earlier := lookup "v1" "ConfigMap" .Release.Namespace (print (include "holdfast.name" .) "-init") -}}
{{- $wasGenerated := and .Release.IsUpgrade (eq (dig "data" "isKeyGenerated" "" $earlier) "true") -}}
{{- and (not .Values.clusterKey.existingSecret) (or (not $secret) $wasGenerated) -}}
{{- end -}}

{{- define "holdfast.initSpec" -}}
{{- $name := include "holdfast.name" . -}}
{{- $nodes := list -}}
{{- range until 3 }}{{ $nodes = append $nodes (printf "%s-%d.%s.$(POD_NAMESPACE).svc:7081" $name . $name) }}{{ end -}}
# The script waits for the nodes without a limit, so only a failure of the API server counts.
backoffLimit: 100
template:
  metadata:
    labels:
      {{- include "holdfast.jobLabels" . | nindent 6 }}
    {{- with include "holdfast.jobAnnotations" . }}
    annotations:
      {{- nindent 6 . }}
    {{- end }}
  spec:
    restartPolicy: OnFailure
    serviceAccountName: {{ $name }}-init
    # The script has nothing to finish, and must not outlive its release.
    terminationGracePeriodSeconds: 1
    {{- include "holdfast.pod" . | nindent 4 }}
    containers:
      - name: init
        {{- include "holdfast.container" . | nindent 8 }}
        command: [node, /etc/holdfast/init.mjs]
        env:
          - name: POD_NAMESPACE
            valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
          - { name: HOLDFAST_NODES, value: {{ join "," $nodes | quote }} }
          - { name: NODE_EXTRA_CA_CERTS, value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
          - { name: FIRST_POD, value: {{ $name }}-0 }
          - { name: IS_KEY_GENERATED, value: {{ include "holdfast.isKeyGenerated" . | quote }} }
          - { name: MARKER, value: {{ $name }}-initialized }
          - { name: RESTORE_JOURNAL, value: {{ $name }}-restore }
        resources:
          {{- toYaml .Values.jobResources | nindent 10 }}
        volumeMounts:
          - { name: scripts, mountPath: /etc/holdfast }
          - { name: key, mountPath: /etc/holdfast-key, readOnly: true }
    volumes:
      - name: scripts
        configMap: { name: {{ $name }}-init }
      {{- include "holdfast.keyVolume" . | nindent 6 }}
          # The nodes decide whether a key is required.
          optional: true
{{- end -}}

{{- if .Values.init.enabled -}}
{{- $name := include "holdfast.name" . -}}
{{- $spec := include "holdfast.initSpec" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-init
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
data:
  isKeyGenerated: {{ include "holdfast.isKeyGenerated" . | quote }}
  {{- (.Files.Glob "files/{init,kubernetes}.mjs").AsConfig | nindent 2 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-init
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-init
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-initialized], verbs: [get, create, patch] }
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-restore], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-init
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-init }
subjects:
  - kind: ServiceAccount
    name: {{ $name }}-init
    namespace: {{ $.Release.Namespace | quote }}
---
# Creates the cluster once, or says how to. It is not a hook, because `helm --wait` runs hooks only after the nodes are
# ready. The pod template of a Job is immutable, so the name changes with it.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-init-{{ sha256sum $spec | trunc 6 }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  {{- nindent 2 $spec }}
{{- end }}
