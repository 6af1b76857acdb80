{{/* Both names have a suffix, so that the releases "shop" and "shop-members" share none. */}}
{{- define "flotilla.name" }}{{ .Release.Name }}-flotilla{{ end }}
{{- define "flotilla.domain" }}{{ .Release.Name }}-members{{ end }}

{{- define "flotilla.labels" -}}
{app.kubernetes.io/name: flotilla, app.kubernetes.io/instance: {{ quote .Release.Name }}}
{{- end }}

{{- define "flotilla.addresses" }}
  {{- range until (int .Values.replicas) }}
    {{- if . }},{{ end }}{{ include "flotilla.name" $ }}-{{ . }}.{{ include "flotilla.domain" $ }}:7481
  {{- end }}
{{- end }}
