{{- $name := include "holdfast.name" . -}}
{{- $keyAccounts := include "holdfast.keyAccounts" . | fromYaml -}}
{{- $secrets := keys $keyAccounts | sortAlpha -}}
{{- $accounts := deepCopy $keyAccounts -}}
{{- if .Values.workloadIdentity.enabled -}}
  {{- $identity := dict "issuer" "kubernetes" "subject" (printf "system:serviceaccount:%s:%s-test" .Release.Namespace $name) -}}
  {{- $_ := set $accounts (print $name "-test") (dict "permissions" (list "acquire:helm-test") "identities" (list $identity)) -}}
{{- end -}}
{{- $issuers := .Values.settings.oidcIssuers | default list | join "," | nospace | splitList "," -}}
{{- $trustsKubernetes := or .Values.workloadIdentity.enabled (has "kubernetes" $issuers) -}}
{{- range $account, $value := .Values.accounts -}}
  {{- if hasKey $accounts $account }}{{ fail (printf "accounts.%s: the chart manages this account, so choose another name" $account) }}{{ end -}}
  {{- range $value.identities -}}
    {{- if and (eq .issuer "kubernetes") (not $trustsKubernetes) }}{{ fail (printf "accounts.%s: an identity of the issuer kubernetes requires workloadIdentity.enabled" $account) }}{{ end -}}
  {{- end -}}
  {{- $_ := set $accounts $account $value -}}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-setup
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
data:
  accounts.json: |
    {{- toPrettyJson $accounts | nindent 4 }}
  {{- (.Files.Glob "files/{kubernetes,setup}.mjs").AsConfig | nindent 2 }}
---
# The hook stores the cluster's certificate here, as `ca.crt`.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-ca
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
{{- range $secrets }}
---
# The hook stores an access key here, as `key`.
apiVersion: v1
kind: Secret
metadata:
  name: {{ . }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-setup
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-setup
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-ca], verbs: [patch] }
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-accounts], verbs: [get, create, patch] }
  {{- with $secrets }}
  - { apiGroups: [""], resources: [secrets], resourceNames: {{ toJson . }}, verbs: [get, patch] }
  {{- end }}
  {{- if .Values.metrics.enabled }}
  - { apiGroups: [monitoring.coreos.com], resources: [servicemonitors], resourceNames: [{{ $name }}], verbs: [patch] }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-setup
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-setup }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}-setup, namespace: {{ .Release.Namespace | quote }} }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-setup
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    # The finished job is kept, because its log lists the changes to the accounts.
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  activeDeadlineSeconds: 900
  backoffLimit: 4
  # A retry cannot fix a rejected request, such as an invalid accounts file.
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes: { operator: In, values: [64] }
  template:
    metadata:
      labels:
        {{- include "holdfast.jobLabels" . | nindent 8 }}
      {{- with include "holdfast.jobAnnotations" . }}
      annotations:
        {{- nindent 8 . }}
      {{- end }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}-setup
      {{- include "holdfast.pod" . | nindent 6 }}
      containers:
        - name: setup
          {{- include "holdfast.container" . | nindent 10 }}
          command: [node, /etc/holdfast/setup.mjs]
          env:
            - { name: HOLDFAST_NODES, value: {{ include "holdfast.nodes" . | quote }} }
            - { name: HOLDFAST_CLUSTER_KEY_FILE, value: /etc/holdfast-key/cluster.pem }
            - { name: NODE_EXTRA_CA_CERTS, value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
            - { name: ACCOUNTS_CONFIG_MAP, value: {{ $name }}-accounts }
            - { name: CA_CONFIG_MAP, value: {{ $name }}-ca }
            - { name: KEY_ACCOUNTS, value: {{ join "," $secrets | quote }} }
            {{- if .Values.metrics.enabled }}
            - { name: SERVICE_MONITOR, value: {{ $name }} }
            {{- end }}
            - { name: PRUNE, value: {{ quote .Values.pruneAccounts }} }
          resources:
            {{- toYaml .Values.jobResources | nindent 12 }}
          volumeMounts:
            - { name: setup, mountPath: /etc/holdfast }
            - { name: key, mountPath: /etc/holdfast-key, readOnly: true }
      volumes:
        - name: setup
          configMap: { name: {{ $name }}-setup }
        {{- include "holdfast.keyVolume" . | nindent 8 }}
