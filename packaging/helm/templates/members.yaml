{{- $name := include "flotilla.name" . }}
{{- $domain := include "flotilla.domain" . }}
{{- $labels := include "flotilla.labels" . }}
{{- $stopTimeout := .Values.stopTimeout | default 3600 | int }}
{{- $hosts := append .Values.hosts $name }}
{{- range list "" ".svc" ".svc.cluster.local" }}
  {{- $hosts = append $hosts (printf "%s.%s%s" $name $.Release.Namespace .) }}
  {{- $hosts = append $hosts (printf "$(POD).%s.%s%s" $domain $.Release.Namespace .) }}
{{- end }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  serviceName: {{ $domain }}
  replicas: {{ if .Values.maintenance }}0{{ else }}{{ .Values.replicas }}{{ end }}
  podManagementPolicy: Parallel  # a new cluster forms only when all its members run
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      # After the wait of preStop, a member whose files were removed saves its data while it closes.
      terminationGracePeriodSeconds: {{ add $stopTimeout 900 }}
      {{- include "flotilla.pod" . | nindent 6 }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        - {{ merge (deepCopy .) (hasKey . "labelSelector" | ternary (dict) (dict "labelSelector" (dict "matchLabels" (fromYaml $labels)))) | toJson }}
        {{- end }}
      {{- end }}
      {{- if .Values.spread }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ $labels }}
      {{- end }}
      {{- with .Values.initContainers }}
      initContainers: {{ toJson . }}
      {{- end }}
      containers:
        - name: member
          {{- include "flotilla.container" . | nindent 10 }}
          command: [{{ quote .Values.program }}, serve, /data/member]
          args:
            - --listen={{ if .Values.ipv6 }}[::]{{ else }}0.0.0.0{{ end }}:7481
            - --advertise=$(POD).{{ $domain }}:7481
            - --cluster={{ include "flotilla.addresses" . }}
            - --secret=/secret/cluster
            - --http-token=/secret/token
            - --http-hosts={{ join "," $hosts }}
            {{- if .Values.archiveClaim }}
            - --journal=/archive
            {{- end }}
            {{- range $field, $value := .Values.settings }}
            {{- /* Without toJson, a million would be 1e+06. */}}
            - {{ kindIs "string" $value | ternary $value (toJson $value) | printf "--set=%s=%s" $field | quote }}
            {{- end }}
            {{- range .Values.args }}
            - {{ quote . }}
            {{- end }}
          ports: [{name: flotilla, containerPort: 7481}]
          # There is no liveness probe: after a fault the program ends by itself, and a long start must not be cut short.
          readinessProbe:
            httpGet: {path: /readyz, port: 7481}
            periodSeconds: 5
          resources: {{ toJson .Values.resources }}
          # A rolling update ignores the disruption budget, and stops a member even if another one is down.
          lifecycle:
            preStop:
              exec: {command: [{{ quote .Values.program }}, may-stop, --timeout={{ $stopTimeout }}s, --drain=5s]}
          volumeMounts:
            {{- include "flotilla.mounts" . | nindent 12 }}
      volumes:
        {{- include "flotilla.volumes" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage }}}
