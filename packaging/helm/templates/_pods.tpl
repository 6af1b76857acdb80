{{/*
What the members, the maintenance pods and the rollback check have in common.
`helm upgrade --reuse-values` takes no defaults from a newer chart, so each value that a release may lack needs a default in the templates.
*/}}

{{- define "flotilla.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false  # they would list all tenants
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 7481
  runAsGroup: 7481
  fsGroup: 7481
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "flotilla.container" -}}
image: {{ required "name the image of your program, with --set image=NAME:TAG" .Values.image | quote }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
env:
  - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: FLOTILLA_SECRET, value: /secret/cluster}  # for the hooks and `kubectl exec`
  {{- if .Values.archiveClaim }}
  - {name: FLOTILLA_RESCUE_DIR, value: /archive}
  {{- end }}
  {{- range .Values.env }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{- define "flotilla.mounts" -}}
- {name: data, mountPath: /data}
- {name: secret, mountPath: /secret, readOnly: true}
- {name: tmp, mountPath: /tmp}  # for `export` and `restore -`
{{- if .Values.archiveClaim }}
- {name: flotilla-archive, mountPath: /archive}
{{- end }}
{{- range .Values.volumeMounts }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- define "flotilla.secretVolume" -}}
- {name: secret, secret: {secretName: {{ include "flotilla.name" . }}, defaultMode: 0440}}
{{- end }}

{{- define "flotilla.volumes" -}}
{{ include "flotilla.secretVolume" . }}
- {name: tmp, emptyDir: {}}
{{- with .Values.archiveClaim }}
- {name: flotilla-archive, persistentVolumeClaim: {claimName: {{ quote . }}}}
{{- end }}
{{- range .Values.volumes }}
- {{ toJson . }}
{{- end }}
{{- end }}
