{{- $name := include "coterie.name" . }}
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "coterie.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "coterie.nodeLabels" . | nindent 4 }}
  ports:
    - {name: redis, port: 7379, targetPort: redis}
    {{- if .Values.clusterPort }}
    - {name: cluster, port: 7429, targetPort: cluster}
    {{- end }}
---
# The names of the nodes. They must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "coterie.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "coterie.nodeLabels" . | nindent 4 }}
  ports:
    - {name: redis, port: 7379, targetPort: redis}
    - {name: http, port: 7479, targetPort: http}
    - {name: peer, port: 7579, targetPort: peer}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "coterie.labels" . | nindent 4 }}
spec:
  podSelector: {{- include "coterie.memberSelector" . | nindent 4 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7579}]
      from:
        - podSelector: {{- include "coterie.memberSelector" . | nindent 12 }}
    - ports: [{port: 7379}, {port: 7479}{{ if .Values.clusterPort }}, {port: 7429}{{ end }}]
      {{- with .Values.networkPolicy.from }}
      from:
        - podSelector:
            matchLabels: {{- include "coterie.labels" $ | nindent 14 }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
