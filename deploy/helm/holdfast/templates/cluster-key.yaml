{{- if not .Values.clusterKey.existingSecret }}
{{- $name := include "holdfast.name" . }}
{{- $secret := include "holdfast.keySecret" . }}
{{- $pem := dig "data" "cluster.pem" "" (lookup "v1" "Secret" .Release.Namespace $secret) }}
{{- if not $pem }}
  {{- if lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
    {{- fail (printf "the cluster exists, but its Secret %s does not. A new key would invalidate all access keys: restore the Secret, or set clusterKey.existingSecret" $secret) }}
  {{- end }}
  {{- $hosts := concat (list "holdfast" "localhost") .Values.clusterKey.extraHosts }}
  {{- range $suffix := list "" "-http" "-redis" "-etcd" }}
    {{- $service := printf "%s%s.%s" $name $suffix $.Release.Namespace }}
    {{- $hosts = concat $hosts (list (print $name $suffix) $service (print $service ".svc") (print $service ".svc.cluster.local")) }}
  {{- end }}
  {{- $hosts = append $hosts (printf "*.%s.%s.svc" $name .Release.Namespace) }}
  {{- /* A client trusts two certificates during a rotation, so each needs a unique subject. */}}
  {{- $key := genSelfSignedCertWithKey (print "holdfast " (randAlphaNum 8)) (list "127.0.0.1") (uniq $hosts) 36500 (genPrivateKey "ecdsa") }}
  {{- $pem = print $key.Key $key.Cert | b64enc }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    # The volumes survive an uninstall, and their data requires this key.
    helm.sh/resource-policy: keep
# `helm template` cannot read the existing key and generates another. The API server then rejects the change.
immutable: true
data:
  cluster.pem: {{ $pem }}
{{- end }}
