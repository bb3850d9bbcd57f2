{{- /* Adapts files/alerts.yml, which is also a plain Prometheus rule file, to this release and its values. */ -}}
{{- if .Values.alerts.enabled -}}
{{- if not .Values.metrics.enabled }}{{ fail "alerts.enabled requires metrics.enabled: without scrapes, the cluster appears to be down" }}{{ end -}}
{{- $name := include "holdfast.name" . -}}
{{- $alerts := .Values.alerts -}}
{{- $longHeld := "" -}}
{{- range $alerts.longHeldPrefixes }}{{ $longHeld = printf "%s,prefix!=%q" $longHeld . }}{{ end -}}
{{- $rules := (.Files.Get "files/alerts.yml" | fromYaml).groups | first -}}
{{- $known := list -}}
{{- $enabled := list -}}
{{- range $rule := $rules.rules -}}
  {{- $known = append $known .alert -}}
  {{- if eq .alert "HoldfastLockStuck" -}}
    {{- $_ := set . "expr" (.expr | replace "> 600" (printf "> %d" (int $alerts.stuckLockSeconds)) | replace ",prefix!=\"elections/\"" $longHeld) -}}
  {{- else if hasPrefix "HoldfastBackup" .alert -}}
    {{- $_ := set . "expr" (replace "172800" (int $alerts.backupAgeSeconds | toString) .expr) -}}
  {{- end -}}
  {{- $selector := printf "job=%q,namespace=%q" $name $.Release.Namespace -}}
  {{- $_ := set . "expr" (replace "job=\"holdfast\"" $selector .expr) -}}
  {{- range $key, $text := .annotations }}{{ $_ := set $rule.annotations $key (replace "job=\"holdfast\"" $selector $text) }}{{ end -}}
  {{- $_ := set .labels "namespace" $.Release.Namespace -}}
  {{- with $alerts.runbookUrl }}{{ $_ := set $rule.annotations "runbook_url" (printf "%s#%s" . (lower $rule.alert)) }}{{ end -}}
  {{- if and (not (has .alert $alerts.disabled)) (or $.Values.backup.enabled (not (hasPrefix "HoldfastBackup" .alert))) -}}
    {{- $enabled = append $enabled (mergeOverwrite . (get $alerts.overrides .alert | default dict)) -}}
  {{- end -}}
{{- end -}}
{{- range concat $alerts.disabled (keys $alerts.overrides) -}}
  {{- if not (has . $known) }}{{ fail (printf "there is no alert named %s; the alerts are %s" . (join ", " $known)) }}{{ end -}}
{{- end -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- toYaml (merge (dict) $alerts.labels (include "holdfast.labels" . | fromYaml)) | nindent 4 }}
spec:
  groups:
    - name: {{ $name }}
      rules:
        {{- toYaml $enabled | nindent 8 }}
{{- end }}
