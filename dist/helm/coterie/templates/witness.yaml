{{- if include "coterie.hasWitness" . }}
{{- $most := .Values.shards | empty | ternary 8 255 }}
{{- if or (lt (int .Values.replicas) 2) (gt (int .Values.replicas) $most) }}
{{- fail (printf "witness.enabled needs 2 to %d replicas, which are the nodes with data" $most) }}
{{- end }}
{{- $name := include "coterie.witnessName" . }}
{{- $storage := .Values.witness.storage | default dict }}
{{- $size := $storage.size | default .Values.storage.size }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- include "coterie.checkSize" (dict "running" . "replicas" 1 "value" "witness.storage.size" "size" $size) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "coterie.labels" . | nindent 4 }}
spec:
  replicas: 1
  serviceName: {{ $name }}
  podManagementPolicy: Parallel
  # Kubernetes would restart the witness at the same time as a node with data, and the majority would be lost.
  updateStrategy:
    type: OnDelete
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
    whenDeleted: Retain
  selector:
    matchLabels: {{- include "coterie.witnessLabels" . | nindent 6 }}
  template: {{- include "coterie.witnessPod" . | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $size }}}
---
# It gives the witness its name. The other Services lead only to nodes with data.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "coterie.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "coterie.witnessLabels" . | nindent 4 }}
  ports:
    - {name: peer, port: 7579, targetPort: peer}
{{- end }}
