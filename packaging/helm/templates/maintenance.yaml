{{- /*
Their labels differ from those of the members, so that no Service selects them.
A pod cannot be changed, so each has a Deployment, which replaces it if an upgrade raises its memory, for example.
*/}}
{{- $name := include "flotilla.name" . }}
{{- range until (.Values.maintenance | default false | ternary (int .Values.replicas) 0) }}
{{- $labels := dict "app.kubernetes.io/name" "flotilla-maintenance" "app.kubernetes.io/instance" $.Release.Name "app.kubernetes.io/component" (printf "volume-%d" .) | toJson }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $.Release.Name }}-maintenance-{{ . }}
  labels: {{ $labels }}
spec:
  strategy: {type: Recreate}  # only one pod may have the volume
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      terminationGracePeriodSeconds: 1
      {{- include "flotilla.pod" $ | nindent 6 }}
      containers:
        - name: maintenance
          {{- include "flotilla.container" $ | nindent 10 }}
          command: [sleep, infinity]
          resources: {{ toJson $.Values.resources }}
          volumeMounts:
            {{- include "flotilla.mounts" $ | nindent 12 }}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: data-{{ $name }}-{{ . }}}}
        {{- include "flotilla.volumes" $ | nindent 8 }}
{{- end }}
