{{- $name := include "coterie.name" . }}
{{- $scheme := .Values.tls.enabled | ternary "HTTPS" "HTTP" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "coterie.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # No pod is ready before a majority runs, so an ordered start would wait for ever. This field cannot be changed later.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  # The data of a removed node can never serve again.
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Delete
    whenDeleted: Retain
  selector:
    matchLabels: {{- include "coterie.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "coterie.nodeLabels" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations: {{- merge (dict "checksum/settings" (toJson .Values.settings | sha256sum)) .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      {{- include "coterie.pod" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      terminationGracePeriodSeconds: 60
      affinity:
        podAntiAffinity:
          {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "coterie.nodeLabels" . | fromYaml)) }}
          {{- if eq .Values.spread.machines "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $apart | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: {{- list (dict "weight" 100 "podAffinityTerm" $apart) | toYaml | nindent 12 }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: {{ .Values.spread.zoneLabel | quote }}
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: {{- include "coterie.nodeLabels" . | nindent 14 }}
      containers:
        - name: coterie
          {{- include "coterie.container" . | nindent 10 }}
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            # Empty unless Kubernetes copies the label from the machine to the pod.
            - name: ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['{{ .Values.spread.zoneLabel }}']"}
          args:
            - serve
            - --config=/etc/coterie/settings/coterie.toml
            - --node=auto
            - --zone
            - $(ZONE)
            - --listen={{ .Values.listenAddress }}:7379
            - --http={{ .Values.listenAddress }}:7479
            - --peer-listen={{ .Values.listenAddress }}:7579
            {{- if .Values.clusterPort }}
            - --cluster-port=7429
            {{- end }}
            - --data=/var/lib/coterie/data
            - --requirepass-file=/etc/coterie/password/password
            - --http-auth=yes
            {{- if .Values.tls.enabled }}
            {{- $stem := .Values.tls.perPod | ternary "$(POD)" "tls" }}
            - --tls-cert-file=/etc/coterie/server/{{ $stem }}.crt
            - --tls-key-file=/etc/coterie/server/{{ $stem }}.key
            - --tls-peer-cert-file=/etc/coterie/peer/{{ $stem }}.crt
            - --tls-peer-key-file=/etc/coterie/peer/{{ $stem }}.key
            - --tls-peer-ca-cert-file=/etc/coterie/peer/ca.crt
            {{- else }}
            - --insecure-network
            {{- end }}
            {{- if .Values.encryptionSecret }}
            - --encryption-key-file=/etc/coterie/encryption/key
            {{- end }}
          ports:
            - {name: redis, containerPort: 7379}
            - {name: http, containerPort: 7479}
            - {name: peer, containerPort: 7579}
            {{- if .Values.clusterPort }}
            - {name: cluster, containerPort: 7429}
            {{- end }}
          # A restart helps neither a node that reads its data nor one that waits for a majority: only readiness asks /readyz.
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            failureThreshold: {{ div .Values.probes.startupSeconds 2 }}
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: {{ div .Values.probes.livenessSeconds 10 }}
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          # The Service stops sending new clients before the node stops accepting them.
          lifecycle:
            preStop:
              sleep: {seconds: 5}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/coterie}
            - {name: settings, mountPath: /etc/coterie/settings, readOnly: true}
            {{- include "coterie.clientMounts" . | nindent 12 }}
            {{- if .Values.tls.enabled }}
            - {name: peer, mountPath: /etc/coterie/peer, readOnly: true}
            {{- end }}
            {{- if .Values.encryptionSecret }}
            - {name: encryption, mountPath: /etc/coterie/encryption, readOnly: true}
            {{- end }}
      # Mode 288 is 0440.
      volumes:
        - name: settings
          configMap: {name: {{ $name }}}
        - name: password
          secret: {secretName: {{ include "coterie.passwordSecret" . }}, defaultMode: 288}
        {{- if .Values.tls.enabled }}
        - name: server
          secret: {secretName: {{ required "tls.enabled needs tls.serverSecret" .Values.tls.serverSecret | quote }}, defaultMode: 288}
        - name: peer
          secret: {secretName: {{ required "tls.enabled needs tls.peerSecret" .Values.tls.peerSecret | quote }}, defaultMode: 288}
        {{- end }}
        {{- with .Values.encryptionSecret }}
        - name: encryption
          secret: {secretName: {{ quote . }}, defaultMode: 288}
        {{- end }}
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
  selector:
    matchLabels: {{- include "coterie.nodeLabels" . | nindent 6 }}
