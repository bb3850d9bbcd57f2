{{- if .Values.backup.enabled -}}
{{- $name := include "holdfast.name" . -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  timeZone: {{ .Values.backup.timeZone | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A job that hangs must not block the following ones.
      activeDeadlineSeconds: 3600
      template:
        metadata:
          labels:
            {{- include "holdfast.jobLabels" . | nindent 12 }}
          {{- with include "holdfast.jobAnnotations" . }}
          annotations:
            {{- nindent 12 . }}
          {{- end }}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          {{- include "holdfast.pod" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "holdfast.container" . | nindent 14 }}
              command: [sh, /etc/holdfast/backup.sh]
              env:
                - { name: HOLDFAST_NODES, value: {{ include "holdfast.nodes" . | quote }} }
                - { name: HOLDFAST_KEY_FILE, value: /etc/holdfast-key/key }
                - { name: RELEASE, value: {{ $name }} }
                - { name: KEEP, value: {{ int .Values.backup.keep | quote }} }
              resources:
                {{- toYaml .Values.jobResources | nindent 16 }}
              volumeMounts:
                - { name: backups, mountPath: /backups }
                - { name: scripts, mountPath: /etc/holdfast }
                - { name: key, mountPath: /etc/holdfast-key, readOnly: true }
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: {{ required "backup.enabled requires backup.existingClaim, a PersistentVolumeClaim for the backups" .Values.backup.existingClaim | quote }}
            - name: scripts
              configMap: { name: {{ $name }} }
            - name: key
              secret: { secretName: {{ $name }}-backup, defaultMode: 0440 }
{{- end }}
