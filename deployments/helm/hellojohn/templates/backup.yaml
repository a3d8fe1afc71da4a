{{- if (.Values.backup).schedule -}}
{{- $name := include "hellojohn.name" . -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{- include "hellojohn.labels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A pod that never starts would hold up all later backups.
      activeDeadlineSeconds: 82800
      template:
        {{- include "hellojohn.jobPod" (list . "backup") | nindent 8 }}
          containers:
            - name: backup
              image: {{ include "hellojohn.backupImage" . }}
              args: [backup]
              {{- include "hellojohn.container" . | nindent 14 }}
              env: {{- include "hellojohn.jobEnv" . | nindent 16 }}
              volumeMounts:
                {{- include "hellojohn.mounts" . | nindent 16 }}
                {{- if .Values.backup.existingClaim }}
                - {name: hellojohn-backups, mountPath: /var/backups/hellojohn}
                {{- end }}
          volumes:
            # For init containers that mount a node's volume.
            - {name: data, emptyDir: {}}
            {{- include "hellojohn.volumes" . | nindent 12 }}
            {{- with .Values.backup.existingClaim }}
            - name: hellojohn-backups
              persistentVolumeClaim: {claimName: {{ quote . }}}
            {{- end }}
{{- end }}
