{{- $name := include "coterie.name" . }}
{{- $pod := include "coterie.nodePod" . }}
{{- $rolling := eq (include "coterie.updateStrategy" .) "RollingUpdate" }}
{{- $checksum := print $rolling $pod | sha256sum }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and $running $rolling (ne $checksum (dig "metadata" "annotations" "checksum/pods" "" $running)) }}
{{- include "coterie.checkRestart" (dict "chart" . "running" $running.spec.replicas) }}
{{- end }}
{{- if $running }}
{{- include "coterie.checkSize" (dict "running" $running "replicas" .Values.replicas "value" "storage.size" "size" .Values.storage.size) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "coterie.labels" . | nindent 4 }}
  annotations:
    checksum/pods: {{ quote $checksum }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # No pod is ready before a majority runs, so an ordered start would wait for ever. This field cannot be changed later.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  updateStrategy:
    type: {{ include "coterie.updateStrategy" . }}
    rollingUpdate: {{ $rolling | ternary "{partition: 0}" "null" }}
  # Anybody may scale a StatefulSet, also to 0. A removed node whose pod returns sets its old data aside.
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
    whenDeleted: Retain
  selector:
    matchLabels: {{- include "coterie.nodeLabels" . | nindent 6 }}
  template: {{- $pod | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "coterie.labels" . | nindent 4 }}
spec:
  # Any two pods may hold copies of one group. A pod is ready only when all its replicas have caught up.
  maxUnavailable: 1
  selector: {{- include "coterie.memberSelector" . | nindent 4 }}
