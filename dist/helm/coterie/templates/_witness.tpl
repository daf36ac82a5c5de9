{{/* Empty: no. With --reuse-values, a release of an older chart has only those values of the witness that were set. */}}
{{- define "coterie.hasWitness" -}}
{{ if (.Values.witness).enabled }}yes{{ end }}
{{- end -}}

{{/* Of its StatefulSet and its Service. */}}
{{- define "coterie.witnessName" -}}
{{ include "coterie.name" . }}-witness
{{- end -}}

{{/* No number of replicas reaches it. */}}
{{- define "coterie.witnessId" -}}
1000
{{- end -}}

{{- define "coterie.witnessHost" -}}
{{ include "coterie.witnessName" . }}-0.{{ include "coterie.witnessName" . }}.{{ include "coterie.domain" . }}
{{- end -}}

{{- define "coterie.witnessLabels" -}}
{{ include "coterie.labels" . }}
app.kubernetes.io/component: witness
{{- end -}}

{{/* Anti-affinity binds both sides, so the nodes' pods need no change, and no restart, when a witness comes. */}}
{{- define "coterie.witnessAntiAffinity" -}}
{{- $nodes := dict "matchLabels" (include "coterie.nodeLabels" . | fromYaml) -}}
{{- /* More than two nodes that must be spread evenly may need the witness's zone too. */ -}}
{{- $zones := eq (int .Values.replicas) 2 | ternary .Values.spread.zones "preferred" -}}
{{- $rules := dict -}}
{{- range $label, $strength := dict .Values.spread.zoneLabel $zones "kubernetes.io/hostname" .Values.spread.machines -}}
{{- $term := dict "topologyKey" $label "labelSelector" $nodes -}}
{{- $key := print $strength "DuringSchedulingIgnoredDuringExecution" -}}
{{- $rule := eq $strength "required" | ternary $term (dict "weight" 100 "podAffinityTerm" $term) -}}
{{- $_ := append (get $rules $key | default list) $rule | set $rules $key -}}
{{- end -}}
{{- toYaml $rules -}}
{{- end -}}

{{/* A node's pod, with the witness's own values. Its checksum shows whether the running pod is outdated. */}}
{{- define "coterie.witnessPod" -}}
{{- $own := .Values.witness -}}
{{- $values := omit .Values "nodeSelector" "tolerations" "resources" "clusterPort" -}}
{{- $_ := merge $values (pick $own "nodeSelector" "tolerations") (dict "resources" ($own.resources | default .Values.resources)) -}}
{{- $text := include "coterie.nodePod" (dict "Values" $values "Release" .Release "Chart" .Chart "isWitness" true) -}}
{{- $pod := fromYaml $text -}}
{{- $_ = sha256sum $text | set $pod.metadata.annotations "checksum/pod" -}}
{{- toYaml $pod -}}
{{- end -}}
