{{- if .Values.membersHook.enabled }}
{{- $name := include "coterie.name" . }}
{{- $url := printf "%s://%s-0.%s-nodes.%s:7379" (include "coterie.scheme" .) $name $name (include "coterie.domain" .) }}
{{- /* An upgrade that keeps the nodes must also work while the cluster is down. Without access to Kubernetes, lookup finds nothing. */}}
{{- $settings := dig "data" "coterie.toml" "" (lookup "v1" "ConfigMap" .Release.Namespace $name) }}
{{- $same := contains (include "coterie.cluster" . | quote) $settings }}
# Before pods come or go, the cluster is told its members. A pod that went away as a member would still count toward the majority.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-members
  labels: {{- include "coterie.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $same | ternary "pre-rollback" "pre-upgrade,pre-rollback" }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  activeDeadlineSeconds: {{ int .Values.membersHook.deadlineSeconds }}
  template:
    metadata:
      labels:
        {{- include "coterie.labels" . | nindent 8 }}
        app.kubernetes.io/component: members
    spec:
      {{- include "coterie.pod" . | nindent 6 }}
      restartPolicy: Never
      {{- if include "coterie.hasWitness" . }}
      # `member set` would add it as a node with data.
      initContainers:
        - name: witness
          {{- include "coterie.container" . | nindent 10 }}
          args:
            - member
            - add
            - {{ include "coterie.witnessId" . | quote }}
            - {{ include "coterie.witnessHost" . }}:7579
            - --witness
            - --url={{ $url }}
            {{- include "coterie.loginArguments" . | nindent 12 }}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 128Mi}
          volumeMounts: {{- include "coterie.clientMounts" . | nindent 12 }}
      {{- end }}
      containers:
        - name: members
          {{- include "coterie.container" . | nindent 10 }}
          # It asks pod 0, which is never removed.
          args:
            - member
            - set
            - {{ include "coterie.cluster" . | quote }}
            {{- if eq (include "coterie.updateStrategy" .) "RollingUpdate" }}
            - --before-restart
            {{- end }}
            - --url={{ $url }}
            {{- include "coterie.loginArguments" . | nindent 12 }}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 128Mi}
          volumeMounts: {{- include "coterie.clientMounts" . | nindent 12 }}
      volumes: {{- include "coterie.clientVolumes" . | nindent 8 }}
{{- end }}
