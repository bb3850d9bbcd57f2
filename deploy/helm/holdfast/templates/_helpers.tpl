{{/* The name of the StatefulSet and its Service, and the prefix of all other names. */}}
{{- define "holdfast.name" -}}
{{- $name := .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-holdfast" .Release.Name) (contains "holdfast" .Release.Name)) -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" $name) -}}
{{- fail (printf "set fullnameOverride, or choose another release name: %s must start with a letter, and have at most 45 letters, digits and dashes" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* Selectors use the label `app`, which only the nodes and their headless Service have. */}}
{{- define "holdfast.labels" -}}
app.kubernetes.io/name: holdfast
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "holdfast.keySecret" -}}
{{- .Values.clusterKey.existingSecret | default (printf "%s-cluster-key" (include "holdfast.name" .)) -}}
{{- end -}}

{{- define "holdfast.keyVolume" -}}
- name: key
  secret:
    secretName: {{ include "holdfast.keySecret" . }}
    defaultMode: 0440
    items: [{ key: cluster.pem, path: cluster.pem }]
{{- end -}}

{{/* The enabled Redis and etcd ports, as a YAML map from name to number. */}}
{{- define "holdfast.compatPorts" -}}
{{- range $name := list "redis" "etcd" }}
{{- with get $.Values $name }}{{ if .enabled }}
{{ $name }}: {{ .port }}
{{- end }}{{ end }}
{{- end }}
{{- end -}}

{{/* The accounts whose access keys the setup hook stores in Secrets of the same names, as a YAML map. */}}
{{- define "holdfast.keyAccounts" -}}
{{- if .Values.metrics.enabled }}
{{ include "holdfast.name" . }}-metrics: { permissions: [see] }
{{- end }}
{{- if .Values.backup.enabled }}
{{ include "holdfast.name" . }}-backup: { permissions: [backup] }
{{- end }}
{{- end -}}

{{/* The node settings from the values, as environment variables. */}}
{{- define "holdfast.settings" -}}
{{- $settings := deepCopy .Values.settings -}}
{{- $lists := dict -}}
{{- $origins := list (.Values.dashboardUrl | default "" | trimSuffix "/") -}}
{{- with .Values.ingress }}{{ if .enabled -}}
{{- /* Alerts link to the first origin. */ -}}
{{- $origins = prepend $origins (print "https://" .host) -}}
{{- end }}{{ end -}}
{{- with compact $origins }}{{ $_ := set $lists "ownOrigins" . }}{{ end -}}
{{- if .Values.alerts.enabled }}{{ $_ := set $lists "metricsPrefixes" .Values.alerts.longHeldPrefixes }}{{ end -}}
{{- with .Values.workloadIdentity }}{{ if .enabled -}}
{{- $_ := set $lists "oidcIssuers" (prepend .extraIssuers "kubernetes") -}}
{{- $_ := set $lists "oidcAudiences" (list .audience) -}}
{{- end }}{{ end -}}
{{- range $key, $list := $lists -}}
{{- $given := get $settings $key | default list -}}
{{- if kindIs "string" $given }}{{ $given = splitList "," $given }}{{ end -}}
{{- $_ := set $settings $key (concat $list $given | uniq) -}}
{{- end -}}
{{- range $name, $port := include "holdfast.compatPorts" . | fromYaml }}{{ $_ := set $settings (printf "%sPort" $name) $port }}{{ end -}}
{{- range $key, $value := $settings }}
- name: HOLDFAST_{{ regexReplaceAll "[A-Z]" $key "_$0" | upper }}
  {{- /* Helm would print a large number in exponential notation, but toJson does not. */}}
  value: {{ ternary (toJson $value) (join "," $value) (kindIs "float64" $value) | quote }}
{{- end }}
{{- end -}}

{{/* The fields that all containers share. */}}
{{- define "holdfast.container" -}}
{{- $repository := required "set image.repository: use the image of a release, or build and push one (see docs/operate/kubernetes.md)" .Values.image.repository -}}
{{- $image := printf "%s:%s" $repository (.Values.image.tag | default .Chart.AppVersion) -}}
image: {{ list $image .Values.image.digest | compact | join "@" | quote }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end -}}

{{/* The fields that all pods share. */}}
{{- define "holdfast.pod" -}}
enableServiceLinks: false
securityContext:
  {{- $context := .Values.podSecurityContext }}
  {{- if .Values.openshift }}{{ $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}{{ end }}
  {{- toYaml $context | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ toYaml (dict $key $value) }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The entries of a map of labels or annotations that disable a service mesh's sidecar, as a YAML map. */}}
{{- define "holdfast.sidecarOptOut" -}}
{{- range $key, $value := dict "sidecar.istio.io/inject" "false" "linkerd.io/inject" "disabled" }}
{{- if eq (get ($ | default dict) $key) $value }}
{{ $key }}: {{ quote $value }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The labels of the init, setup, backup and test pods. The network policy requires `holdfast-client`. */}}
{{- define "holdfast.jobLabels" -}}
{{- $optOut := include "holdfast.sidecarOptOut" .Values.podLabels | fromYaml -}}
{{- toYaml (merge (dict "holdfast-client" "true") (include "holdfast.labels" . | fromYaml) (.Values.jobPodLabels | default dict) $optOut) -}}
{{- end -}}

{{- define "holdfast.jobAnnotations" -}}
{{- $optOut := include "holdfast.sidecarOptOut" .Values.podAnnotations | fromYaml -}}
{{- with merge (dict) (.Values.jobPodAnnotations | default dict) $optOut }}{{ toYaml . }}{{ end -}}
{{- end -}}

{{/* The number of bytes in a Kubernetes quantity. The API server rewrites 2048Mi as 2Gi, so strings cannot be compared. */}}
{{- define "holdfast.bytes" -}}
{{- $unit := regexFind "([KMGTPE]i|[kMGTPE])$" (toString .) -}}
{{- $bytes := trimSuffix $unit (toString .) | float64 -}}
{{- range until (get (dict "K" 1 "M" 2 "G" 3 "T" 4 "P" 5 "E" 6) (trunc 1 $unit | upper) | int) -}}
{{- $bytes = mulf $bytes (ternary 1024 1000 (hasSuffix "i" $unit)) -}}
{{- end -}}
{{- ceil $bytes | int64 -}}
{{- end -}}

{{- define "holdfast.nodes" -}}
{{ include "holdfast.name" . }}.{{ .Release.Namespace }}.svc:7081
{{- end -}}
