{{/* The template of the nodes' pods. Any change of it restarts them. With .isWitness, it is that of the witness. */}}
{{- define "coterie.nodePod" -}}
{{- $name := include "coterie.name" . -}}
{{- $scheme := .Values.tls.enabled | ternary "HTTPS" "HTTP" -}}
{{- $backsUp := and .Values.backup.enabled .Values.backup.continuous (not .isWitness) -}}
{{- $standsBy := and (dig "standby" "of" "" (merge dict .Values)) (not .isWitness) -}}
metadata:
  labels: {{- merge (include (empty .isWitness | ternary "coterie.nodeLabels" "coterie.witnessLabels") . | fromYaml) .Values.podLabels | toYaml | nindent 4 }}
  annotations: {{- merge (dict "checksum/settings" (toJson .Values.settings | sha256sum)) .Values.podAnnotations | toYaml | nindent 4 }}
spec:
  {{- include "coterie.pod" . | nindent 2 }}
  {{- with .Values.priorityClassName }}
  priorityClassName: {{ quote . }}
  {{- end }}
  {{- with and $backsUp (include "coterie.backupAccount" .) }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  terminationGracePeriodSeconds: 60
  affinity:
    podAntiAffinity:
      {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "coterie.nodeLabels" . | fromYaml)) }}
      {{- if .isWitness }}
      {{- include "coterie.witnessAntiAffinity" . | nindent 6 }}
      {{- else if eq .Values.spread.machines "required" }}
      requiredDuringSchedulingIgnoredDuringExecution: {{- list $apart | toYaml | nindent 8 }}
      {{- else }}
      preferredDuringSchedulingIgnoredDuringExecution: {{- list (dict "weight" 100 "podAffinityTerm" $apart) | toYaml | nindent 8 }}
      {{- end }}
  {{- if not .isWitness }}
  topologySpreadConstraints:
    - topologyKey: {{ .Values.spread.zoneLabel | quote }}
      maxSkew: 1
      whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
      labelSelector:
        matchLabels: {{- include "coterie.nodeLabels" . | nindent 10 }}
  {{- end }}
  containers:
    - name: coterie
      {{- include "coterie.container" . | nindent 6 }}
      env:
        - name: POD
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        # Empty unless Kubernetes copies the label from the machine to the pod.
        - name: ZONE
          valueFrom:
            fieldRef: {fieldPath: "metadata.labels['{{ .Values.spread.zoneLabel }}']"}
        # For subcommands under `kubectl exec`. An emptyDir would hold up `kubectl drain`.
        - {name: TMPDIR, value: /var/lib/coterie}
        {{- if $backsUp }}
        {{- include "coterie.backupVariables" . | nindent 8 }}
      {{- include "coterie.backupSecretVariables" . | nindent 6 }}
        {{- end }}
      args:
        - serve
        - --config=/etc/coterie/settings/coterie.toml
        - --node=auto
        {{- if .isWitness }}
        - --witness
        {{- else if .Values.storage.tiering }}
        - --tiering=yes
        {{- end }}
        - --zone
        - $(ZONE)
        - --listen={{ .Values.listenAddress }}:7379
        - --http={{ .Values.listenAddress }}:7479
        - --peer-listen={{ .Values.listenAddress }}:7579
        {{- if .Values.clusterPort }}
        - --cluster-port=7429
        {{- end }}
        - --data=/var/lib/coterie/data
        - --set-aside-when-removed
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
        {{- if $backsUp }}
        {{- include "coterie.backupArguments" . | nindent 8 }}
        {{- end }}
        {{- if $standsBy }}
        {{- include "coterie.standbyArguments" .Values.standby | nindent 8 }}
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
        {{- if .isWitness }}
        # Its /readyz always fails.
        exec:
          command:
            - coterie
            - status
            - --ready
            - --url={{ include "coterie.scheme" . }}://{{ include "coterie.witnessHost" . }}:7379
            {{- include "coterie.loginArguments" . | nindent 12 }}
        {{- else }}
        httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
        {{- end }}
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 3
      # The Service stops sending new clients before the node stops accepting them.
      lifecycle:
        preStop:
          sleep: {seconds: 5}
      resources: {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/coterie}
        - {name: settings, mountPath: /etc/coterie/settings, readOnly: true}
        {{- include "coterie.clientMounts" . | nindent 8 }}
        {{- if .Values.tls.enabled }}
        - {name: peer, mountPath: /etc/coterie/peer, readOnly: true}
        {{- end }}
        {{- if .Values.encryptionSecret }}
        - {name: encryption, mountPath: /etc/coterie/encryption, readOnly: true}
        {{- end }}
        {{- if $backsUp }}
        {{- include "coterie.backupMounts" . | nindent 8 }}
        {{- end }}
        {{- if $standsBy }}
        - {name: standby, mountPath: /etc/coterie/standby, readOnly: true}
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
    {{- if $backsUp }}
    {{- include "coterie.backupVolumes" . | nindent 4 }}
    {{- end }}
    {{- if $standsBy }}
    - name: standby
      secret: {secretName: {{ required "standby.of needs standby.secret" .Values.standby.secret | quote }}, defaultMode: 288}
    {{- end }}
{{- end -}}

{{/* A quantity such as 1.5Gi in bytes. Kubernetes stores that one as 1536Mi, and 1.1Gi in thousandths. */}}
{{- define "coterie.bytes" -}}
{{- $units := dict "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 -}}
{{- mulf (regexFind "^[0-9.]+" .) (regexFind "[A-Za-z]*$" . | get $units | default 1) | int64 -}}
{{- end -}}

{{/* Kubernetes refuses any change of a StatefulSet's claim template, and would not pass it on to the claims. */}}
{{- define "coterie.checkSize" -}}
{{- $size := .size -}}
{{- $old := (first .running.spec.volumeClaimTemplates).spec.resources.requests.storage -}}
{{- $growth := sub (include "coterie.bytes" $size) (include "coterie.bytes" $old) -}}
{{- if lt $growth 0 -}}
{{- fail (printf "volumes cannot shrink: set %s to %s or more" .value $old) -}}
{{- else if gt $growth 0 -}}
{{- $name := .running.metadata.name -}}
{{- $kubectl := printf "\n  kubectl -n %s" .running.metadata.namespace -}}
{{- $claims := "" -}}
{{- range until (int (.running.spec.replicas | default .replicas)) -}}
{{- $claims = printf "%s data-%s-%d" $claims $name . -}}
{{- end -}}
{{- $patch := printf `%s patch pvc%s -p '{"spec":{"resources":{"requests":{"storage":"%s"}}}}'` $kubectl $claims $size -}}
{{- fail (printf "to grow the volumes, run these commands and repeat the upgrade. The pods keep running.%s%s delete statefulset %s --cascade=orphan" $patch $kubectl $name) -}}
{{- end -}}
{{- end -}}

{{/*
Fails if a rolling restart would stop a pod while another is not ready. With parallel pods, Kubernetes goes down from the highest pod and waits
for each, but does not look at lower ones. So the pods that are not ready must be the highest. It never looks at the witness.
*/}}
{{- define "coterie.checkRestart" -}}
{{- $name := include "coterie.name" .chart -}}
{{- $down := "" -}}
{{- $pods := list -}}
{{- if include "coterie.hasWitness" .chart -}}
{{- $witness := include "coterie.witnessName" .chart -}}
{{- if not (lookup "apps/v1" "StatefulSet" .chart.Release.Namespace $witness) -}}
{{- fail "this upgrade would restart the nodes before the witness votes: set witness.enabled in an upgrade of its own" -}}
{{- end -}}
{{- $pods = list (printf "%s-0" $witness) -}}
{{- end -}}
{{- range until (int (min .running .chart.Values.replicas)) -}}
{{- $pods = append $pods (printf "%s-%d" $name .) -}}
{{- end -}}
{{- range $podName := $pods -}}
{{- $pod := lookup "v1" "Pod" $.chart.Release.Namespace $podName -}}
{{- $ready := false -}}
{{- range dig "status" "conditions" list $pod -}}
{{- $ready = or $ready (and (eq .type "Ready") (eq .status "True")) -}}
{{- end -}}
{{- if or (not $ready) (dig "metadata" "deletionTimestamp" "" $pod) -}}
{{- $down = $podName -}}
{{- else if $down -}}
{{- fail (printf "%s is not ready, and this upgrade would stop %s as well. Bring it back first. If the upgrade is the repair, add --set updateStrategy=OnDelete, and delete that pod afterwards" $down $podName) -}}
{{- end -}}
{{- end -}}
{{- end -}}
