{{- $name := include "holdfast.name" . -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- /* The API server would reject the StatefulSet only after the upgrade has changed other objects. */ -}}
{{- range dig "spec" "volumeClaimTemplates" list $installed -}}
  {{- $size := .spec.resources.requests.storage -}}
  {{- if ne (include "holdfast.bytes" $size) (include "holdfast.bytes" $.Values.persistence.size) -}}
    {{- fail (printf "persistence.size: the StatefulSet has %v, which an upgrade cannot change. docs/operate/kubernetes.md has the steps to enlarge the volumes" $size) -}}
  {{- end -}}
{{- end -}}
{{- /* A rolling update ignores the disruption budget, and with `Parallel` also the unready pods with lower ordinals. */ -}}
{{- $ready := dig "status" "readyReplicas" 0 $installed | int -}}
{{- $replicas := dig "spec" "replicas" 0 $installed | int -}}
{{- /* From 1.37, Kubernetes replaces unready pods first, and stops no ready pod meanwhile. */ -}}
{{- $needsCheck := semverCompare "<1.37.0-0" .Capabilities.KubeVersion.Version -}}
{{- if and $needsCheck (lt $ready $replicas) (ne (int .Values.allowUnreadyRevision) .Release.Revision) -}}
  {{- /* `--set` alone would drop all other values of the release. */ -}}
  {{- fail (printf "only %d of %d nodes are ready, so restarting another one could cost the cluster its quorum. Wait until all are ready. If this upgrade repairs them, or restarts no node, add --reset-then-reuse-values --set allowUnreadyRevision=%d" $ready $replicas .Release.Revision) -}}
{{- end -}}
{{- $affinity := .Values.affinity | default dict -}}
{{- $extraNames := list -}}
{{- range .Values.extraEnv }}{{ $extraNames = append $extraNames .name }}{{ end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    app: {{ $name }}
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}
  # The first node is ready only when there is a leader, which requires the second node.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: {{ $name }} }
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
    whenDeleted: Retain
  template:
    metadata:
      labels:
        {{- toYaml (merge (dict "app" $name) (include "holdfast.labels" . | fromYaml) .Values.podLabels) | nindent 8 }}
      annotations:
        {{- toYaml (merge (dict "checksum/script" (.Files.Get "files/node.sh" | sha256sum)) .Values.podAnnotations) | nindent 8 }}
    spec:
      # `leave` takes at most 25 seconds, and stopping the node another ten after it has drained its clients.
      terminationGracePeriodSeconds: {{ add 35 (div (add 999 (int (.Values.settings.shutdownDrainMillis | default 30000))) 1000) }}
      {{- if .Values.workloadIdentity.enabled }}
      serviceAccountName: {{ $name }}
      {{- end }}
      automountServiceAccountToken: {{ .Values.workloadIdentity.enabled }}
      {{- include "holdfast.pod" . | nindent 6 }}
      affinity:
        {{- with $affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not (hasKey $affinity "podAntiAffinity") }}
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: {{ $name }} }
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: {{ $name }} }
          {{- end }}
        {{- end }}
      topologySpreadConstraints:
        {{- range .Values.topologySpreadConstraints }}
        {{- $selector := .labelSelector | default (dict "matchLabels" (dict "app" $name)) }}
        {{- toYaml (list (merge (dict "labelSelector" $selector) .)) | nindent 8 }}
        {{- else }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: {{ $name }} }
        {{- end }}
      containers:
        - name: holdfast
          {{- include "holdfast.container" . | nindent 10 }}
          command: [sh, /etc/holdfast/node.sh, start]
          env:
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            {{- if not (has "HOLDFAST_NODES" $extraNames) }}
            # For commands that run in the pod.
            - { name: HOLDFAST_NODES, value: "127.0.0.1:7081" }
            {{- end }}
            {{- with include "holdfast.settings" . | trim }}
            {{- nindent 12 . }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          lifecycle:
            preStop:
              exec:
                command: [sh, /etc/holdfast/node.sh, leave]
          ports:
            - { name: rpc, containerPort: 7081 }
            - { name: http, containerPort: 8081 }
            - { name: raft, containerPort: 9081 }
            {{- range $protocol, $port := include "holdfast.compatPorts" . | fromYaml }}
            - { name: {{ $protocol }}, containerPort: {{ $port }} }
            {{- end }}
          # A node may have to read a large log before it responds.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/holdfast }
            - { name: scripts, mountPath: /etc/holdfast }
            - { name: key, mountPath: /etc/holdfast-key, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: scripts
          configMap: { name: {{ $name }} }
        # No pod starts until this Secret exists, because a node without it does not listen beyond loopback.
        {{- include "holdfast.keyVolume" . | nindent 8 }}
        - name: tmp
          emptyDir: {}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.persistence.size }} }
