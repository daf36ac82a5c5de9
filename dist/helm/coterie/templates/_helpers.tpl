{{/* The name of the StatefulSet and of the clients' Service. A CronJob's name has at most 52 characters, with its suffix. */}}
{{- define "coterie.name" -}}
{{- $name := contains "coterie" .Release.Name | ternary .Release.Name (printf "%s-coterie" .Release.Name) -}}
{{- if or (gt (len $name) 44) (not (regexMatch "^[a-z][a-z0-9-]*$" $name)) -}}
{{- fail "the release's name must begin with a letter, have no dot, and be at most 36 characters long" -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "coterie.labels" -}}
app.kubernetes.io/name: coterie
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* The nodes with data. */}}
{{- define "coterie.nodeLabels" -}}
{{ include "coterie.labels" . }}
app.kubernetes.io/component: node
{{- end -}}

{{/* Selects the nodes with data and the witness. */}}
{{- define "coterie.memberSelector" -}}
{{- if include "coterie.hasWitness" . -}}
matchLabels: {{- include "coterie.labels" . | nindent 2 }}
matchExpressions:
  - {key: app.kubernetes.io/component, operator: In, values: [node, witness]}
{{- else -}}
matchLabels: {{- include "coterie.nodeLabels" . | nindent 2 }}
{{- end -}}
{{- end -}}

{{- define "coterie.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The value of --cluster. Pod 0 is node 1. */}}
{{- define "coterie.cluster" -}}
{{- $name := include "coterie.name" . -}}
{{- range $pod := until (int .Values.replicas) -}}
{{ if $pod }},{{ end }}{{ add1 $pod }}={{ $name }}-{{ $pod }}.{{ $name }}-nodes.{{ include "coterie.domain" $ }}:7579
{{- end -}}
{{- if include "coterie.hasWitness" . -}}
,{{ include "coterie.witnessId" . }}={{ include "coterie.witnessHost" . }}:7579
{{- end -}}
{{- end -}}

{{- define "coterie.scheme" -}}
{{ .Values.tls.enabled | ternary "rediss" "redis" }}
{{- end -}}

{{/* With --reuse-values, a release of an older chart lacks the newer values. */}}
{{- define "coterie.updateStrategy" -}}
{{ .Values.updateStrategy | default "RollingUpdate" }}
{{- end -}}

{{- define "coterie.passwordSecret" -}}
{{ .Values.passwordSecret | default (include "coterie.name" .) | quote }}
{{- end -}}

{{/* What every pod has. */}}
{{- define "coterie.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- range $key, $value := dict "imagePullSecrets" .Values.image.pullSecrets "nodeSelector" .Values.nodeSelector "tolerations" .Values.tolerations }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end -}}

{{/* What every container has. */}}
{{- define "coterie.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end -}}

{{/* How a job reaches the cluster: its arguments, its mounts and its volumes. It gets no private key. */}}
{{- define "coterie.clientArguments" -}}
- --url={{ include "coterie.scheme" . }}://{{ include "coterie.name" . }}.{{ include "coterie.domain" . }}:7379
{{ include "coterie.loginArguments" . }}
{{- end -}}

{{- define "coterie.loginArguments" -}}
- --password-file=/etc/coterie/password/password
{{- if .Values.tls.enabled }}
- --cacert=/etc/coterie/server/ca.crt
{{- end }}
{{- end -}}

{{- define "coterie.clientMounts" -}}
- {name: password, mountPath: /etc/coterie/password, readOnly: true}
{{- if .Values.tls.enabled }}
- {name: server, mountPath: /etc/coterie/server, readOnly: true}
{{- end }}
{{- end -}}

{{- define "coterie.clientVolumes" -}}
- name: password
  secret: {secretName: {{ include "coterie.passwordSecret" . }}, defaultMode: 288}
{{- if .Values.tls.enabled }}
- name: server
  secret:
    secretName: {{ .Values.tls.serverSecret | quote }}
    items: [{key: ca.crt, path: ca.crt}]
{{- end }}
{{- end -}}
