{{- /* Their labels differ from those of the members, so that no Service and no controller selects them. */}}
{{- $name := include "flotilla.name" . }}
{{- range until (.Values.maintenance | default false | ternary (int .Values.replicas) 0) }}
---
apiVersion: v1
kind: Pod
metadata:
  name: {{ $.Release.Name }}-maintenance-{{ . }}
  labels: {app.kubernetes.io/name: flotilla-maintenance, app.kubernetes.io/instance: {{ quote $.Release.Name }}}
spec:
  terminationGracePeriodSeconds: 1
  {{- include "flotilla.pod" $ | nindent 2 }}
  containers:
    - name: maintenance
      {{- include "flotilla.container" $ | nindent 6 }}
      command: [sleep, infinity]
      resources: {{ toJson $.Values.resources }}
      volumeMounts:
        {{- include "flotilla.mounts" $ | nindent 8 }}
  volumes:
    - {name: data, persistentVolumeClaim: {claimName: data-{{ $name }}-{{ . }}}}
    {{- include "flotilla.volumes" $ | nindent 4 }}
{{- end }}
