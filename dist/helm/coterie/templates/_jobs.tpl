{{/* What a backup needs, in the CronJob's pod or in those of the nodes. */}}
{{- define "coterie.backupKeySecret" -}}
{{ .Values.backup.keySecret | default .Values.encryptionSecret }}
{{- end -}}

{{- define "coterie.backupAccount" -}}
{{- $account := .Values.backup.serviceAccount | default dict -}}
{{ $account.name | default ($account.create | default false | ternary (printf "%s-backup" (include "coterie.name" .)) "") }}
{{- end -}}

{{- define "coterie.backupSecretVariables" -}}
{{- if and .Values.backup.s3.url .Values.backup.s3.secret -}}
envFrom:
  - secretRef: {name: {{ quote .Values.backup.s3.secret }}}
{{- end -}}
{{- end -}}

{{- define "coterie.backupVariables" -}}
{{- $variables := dict "AWS_REGION" .Values.backup.s3.region "AWS_ENDPOINT_URL_S3" .Values.backup.s3.endpoint }}
{{- $_ := set $variables "AWS_CA_BUNDLE" (and .Values.backup.s3.caSecret "/etc/coterie/s3/ca.crt") }}
{{- range $variable, $value := $variables }}
{{- if $value }}
- {name: {{ $variable }}, value: {{ quote $value }}}
{{- end }}
{{- end }}
{{- end -}}

{{- define "coterie.backupMounts" -}}
{{- if .Values.backup.s3.caSecret }}
- {name: s3, mountPath: /etc/coterie/s3, readOnly: true}
{{- end }}
{{- if include "coterie.backupKeySecret" . }}
- {name: key, mountPath: /etc/coterie/backup, readOnly: true}
{{- end }}
{{- end -}}

{{- define "coterie.backupVolumes" -}}
{{- with .Values.backup.s3.caSecret }}
- name: s3
  secret:
    secretName: {{ quote . }}
    items: [{key: ca.crt, path: ca.crt}]
{{- end }}
{{- with include "coterie.backupKeySecret" . }}
- name: key
  secret: {secretName: {{ quote . }}, defaultMode: 288}
{{- end }}
{{- end -}}

{{/* The flags for the jobs that the nodes run themselves. */}}
{{- define "coterie.backupArguments" -}}
- {{ printf "--backup-to=%s" (required "backup.continuous needs backup.s3.url, because every node must reach the place" .Values.backup.s3.url) | quote }}
- --backup-retain={{ .Values.backup.retain }}
{{- if include "coterie.backupKeySecret" . }}
- --backup-key-file=/etc/coterie/backup/key
{{- end }}
{{- end -}}

{{- define "coterie.standbyArguments" -}}
{{- $url := printf "%s?password_file=/etc/coterie/standby/password" .of -}}
{{- if hasPrefix "rediss:" .of }}{{ $url = printf "%s&ssl_ca_certs=/etc/coterie/standby/ca.crt" $url }}{{ end -}}
- {{ printf "--standby-of=%s" $url | quote }}
{{- end -}}
