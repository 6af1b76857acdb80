{{- /* Refuses what values.schema.json cannot express or explain. */}}
{{- $name := include "flotilla.name" . }}

{{- /* Kubernetes accepts a StatefulSet whose name has more than 52 characters, but cannot create its pods. */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,42}$" .Release.Name) }}
  {{- fail "the name of a release must begin with a letter, and have at most 43 letters, digits and hyphens" }}
{{- end }}

{{- range .Values.args }}
  {{- if regexMatch "^--(listen|advertise|cluster|join|learner|secret|plain-text|http-token|http-hosts)([= ]|$)" . }}
    {{- fail (printf "args must not have %s, because the chart sets the addresses, hosts and secrets" .) }}
  {{- end }}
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
