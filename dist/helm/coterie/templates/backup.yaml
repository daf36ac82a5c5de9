{{- if .Values.backup.enabled }}
{{- $name := printf "%s-backup" (include "coterie.name" .) }}
{{- $place := .Values.backup.s3.url | default "/var/backups/coterie/data" }}
{{- $account := .Values.backup.serviceAccount | default dict }}
{{- $accountName := include "coterie.backupAccount" . }}
{{- if $account.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ quote $accountName }}
  labels: {{- include "coterie.labels" . | nindent 4 }}
  {{- with $account.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
---
{{- else if $account.annotations }}
{{- fail "backup.serviceAccount.annotations needs backup.serviceAccount.create" }}
{{- end }}
{{- if not .Values.backup.continuous }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  labels: {{- include "coterie.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: {{ int .Values.backup.deadlineSeconds }}
      template:
        metadata:
          labels:
            {{- include "coterie.labels" . | nindent 12 }}
            app.kubernetes.io/component: backup
        spec:
          {{- include "coterie.pod" . | nindent 10 }}
          {{- with $accountName }}
          serviceAccountName: {{ quote . }}
          {{- end }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "coterie.container" . | nindent 14 }}
              args:
                - backup
                - {{ printf "--to=%s" $place | quote }}
                - --retain={{ .Values.backup.retain }}
                - --verify
                {{- if .Values.backup.acceptLoss }}
                - --accept-loss
                {{- end }}
                {{- include "coterie.clientArguments" . | nindent 16 }}
                {{- if include "coterie.backupKeySecret" . }}
                - --key-file=/etc/coterie/backup/key
                {{- end }}
              {{- include "coterie.backupSecretVariables" . | nindent 14 }}
              {{- with include "coterie.backupVariables" . }}
              env: {{- nindent 16 . }}
              {{- end }}
              resources: {{- .Values.backup.resources | default .Values.resources | toYaml | nindent 16 }}
              volumeMounts:
                {{- include "coterie.clientMounts" . | nindent 16 }}
                - {name: scratch, mountPath: /var/tmp}
                {{- if not .Values.backup.s3.url }}
                - {name: backups, mountPath: /var/backups/coterie}
                {{- end }}
                {{- include "coterie.backupMounts" . | nindent 16 }}
          volumes:
            {{- include "coterie.clientVolumes" . | nindent 12 }}
            - name: scratch
              {{- .Values.backup.scratch | default (dict "emptyDir" dict) | toYaml | nindent 14 }}
            {{- if not .Values.backup.s3.url }}
            - name: backups
              persistentVolumeClaim: {claimName: {{ .Values.backup.volume.existingClaim | default $name | quote }}}
            {{- end }}
            {{- include "coterie.backupVolumes" . | nindent 12 }}
{{- if not (or .Values.backup.s3.url .Values.backup.volume.existingClaim) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  labels: {{- include "coterie.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.backup.volume.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ .Values.backup.volume.size }}}
{{- end }}
{{- end }}
{{- end }}
