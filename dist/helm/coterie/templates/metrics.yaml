{{- if .Values.metrics.enabled }}
{{- $login := required "metrics.enabled needs metrics.loginSecret" .Values.metrics.loginSecret }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "coterie.name" . }}
  labels: {{- merge (include "coterie.labels" . | fromYaml) .Values.metrics.labels | toYaml | nindent 4 }}
spec:
  selector: {{- include "coterie.memberSelector" . | nindent 4 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.metrics.interval }}
      scheme: {{ .Values.tls.enabled | ternary "https" "http" }}
      basicAuth:
        username: {name: {{ quote $login }}, key: username}
        password: {name: {{ quote $login }}, key: password}
      {{- if .Values.tls.enabled }}
      tlsConfig:
        serverName: {{ include "coterie.name" . }}.{{ include "coterie.domain" . }}
        ca:
          secret: {name: {{ .Values.tls.serverSecret | quote }}, key: ca.crt}
      {{- end }}
{{- end }}
