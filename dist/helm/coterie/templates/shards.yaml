{{- if .Values.shards }}
# Once the cluster answers, it is told to add the groups that are missing. It then moves the slots by itself.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "coterie.name" . }}-shards
  labels: {{- include "coterie.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # It fails until the pods are up.
  backoffLimit: 10
  template:
    metadata:
      labels:
        {{- include "coterie.labels" . | nindent 8 }}
        app.kubernetes.io/component: shards
    spec:
      {{- include "coterie.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: shards
          {{- include "coterie.container" . | nindent 10 }}
          # With --copies it is refused while too few nodes are up, and makes no group with fewer copies.
          args:
            - shard
            - add
            - {{ int .Values.shards | quote }}
            - --total
            - --copies={{ min (int .Values.replicas) 3 }}
            - --no-wait
            {{- include "coterie.clientArguments" . | nindent 12 }}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 128Mi}
          volumeMounts: {{- include "coterie.clientMounts" . | nindent 12 }}
      volumes: {{- include "coterie.clientVolumes" . | nindent 8 }}
{{- end }}
