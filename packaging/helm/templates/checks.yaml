{{- /* Refuses what values.schema.json cannot express or explain. */}}
{{- $name := include "flotilla.name" . }}

{{- /* Kubernetes accepts a StatefulSet whose name has more than 52 characters, but cannot create its pods. */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,42}$" .Release.Name) }}
  {{- fail "the name of a release must begin with a letter, and have at most 43 letters, digits and hyphens" }}
{{- end }}

{{- $bytes := dict }}
{{- $units := dict "M" 1e6 "G" 1e9 "T" 1e12 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $sizes := dict "storage" .Values.storage }}
{{- range $kind, $amounts := .Values.resources }}
  {{- with $amounts.memory }}{{ $_ := set $sizes (printf "resources.%s.memory" $kind) (toString .) }}{{ end }}
{{- end }}
{{- range $key, $size := $sizes }}
  {{- if not (regexMatch `^[0-9]+(\.[0-9]+)?[MGT]i?$` $size) }}
    {{- fail (printf "%s must be a size such as 1500Mi or 20Gi, and not %q" $key $size) }}
  {{- end }}
  {{- $_ := set $bytes $key (mulf (regexFind "[0-9.]+" $size) (get $units (regexFind "[MGT]i?" $size))) }}
{{- end }}
{{- if lt $bytes.storage 1e9 }}
  {{- fail "storage must be at least 1G" }}
{{- end }}
{{- with get $bytes "resources.limits.memory" }}
  {{- if lt . (get $bytes "resources.requests.memory" | float64) }}
    {{- fail (printf "resources.limits.memory must be at least the request, %s" $.Values.resources.requests.memory) }}
  {{- end }}
{{- end }}

{{- range .Values.hosts }}
  {{- if not (regexMatch "^[A-Za-z0-9][A-Za-z0-9.-]*$" .) }}
    {{- fail (printf "hosts takes names such as shop.example.com, without a scheme or a port, and not %q" .) }}
  {{- end }}
{{- end }}

{{- range .Values.args }}
  {{- if regexMatch "^--(listen|advertise|cluster|join|learner|secret|plain-text|http-token|http-hosts)([= ]|$)" . }}
    {{- fail (printf "args must not have %s, because the chart sets the addresses, hosts and secrets" .) }}
  {{- end }}
{{- end }}

{{- if and .Values.archiveClaim (or (regexMatch "(^| )--journal([= ]|$)" (join " " .Values.args)) (hasKey (.Values.settings | default dict) "journal_dir")) }}
  {{- fail "archiveClaim sets the journal, so args and settings must not" }}
{{- end }}

{{- /* Members form a new cluster if all that they list are empty. So they must list every member that has a volume. */}}
{{- range untilStep (int .Values.replicas) 7 1 }}
  {{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $name .) }}
  {{- if and $claim (not (dig "metadata" "deletionTimestamp" "" $claim)) }}
    {{- fail (cat
      (printf "replicas=%v leaves out %s-%d, which has a volume and may still vote." $.Values.replicas $name .)
      "Keep the earlier number, or first run"
      (printf "`%s remove %s-%d.%s:7481` in a pod," $.Values.program $name . (include "flotilla.domain" $))
      (printf "and then `kubectl delete pvc --namespace %s --wait=false data-%s-%d`" $.Release.Namespace $name .)) }}
  {{- end }}
{{- end }}
