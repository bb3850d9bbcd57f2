{{- if not .Values.clusterKey.existingSecret }}
{{- $name := include "holdfast.name" . }}
{{- $secret := include "holdfast.keySecret" . }}
{{- $pem := dig "data" "cluster.pem" "" (lookup "v1" "Secret" .Release.Namespace $secret) }}
{{- if $pem }}
  {{- $certificates := "" }}
  {{- range regexFindAll "CERTIFICATE-----[^-]+-----END" (b64dec $pem) -1 }}
    {{- $certificates = print $certificates (trimPrefix "CERTIFICATE-----" . | trimSuffix "-----END" | nospace | b64dec) }}
  {{- end }}
  {{- range .Values.clusterKey.extraHosts }}
    {{- /* Helm cannot parse a certificate. In its encoding, a name follows its length, which has one byte below 128. */}}
    {{- if not (contains (ternary (printf "%c%s" (len .) .) . (lt (len .) 128)) $certificates) }}
      {{- fail (printf "clusterKey.extraHosts: the certificate in the Secret %s is not valid for %s, and only the first install generates one. Remove the name, or rotate the cluster key as docs/operate/kubernetes.md describes" $secret .) }}
    {{- end }}
  {{- end }}
{{- else }}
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
  namespace: {{ $.Release.Namespace | quote }}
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
