{{- $name := include "flotilla.name" . }}
{{- $domain := include "flotilla.domain" . }}
{{- $labels := include "flotilla.labels" . }}
{{- $cluster := list }}
{{- range until (int .Values.replicas) }}
  {{- $cluster = append $cluster (printf "%s-%d.%s:7481" $name . $domain) }}
{{- end }}
{{- $hosts := append .Values.hosts $name }}
{{- range list "" ".svc" ".svc.cluster.local" }}
  {{- $hosts = append $hosts (printf "%s.%s%s" $name $.Release.Namespace .) }}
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
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel  # a new cluster forms only when all its members run
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      terminationGracePeriodSeconds: 900  # a member whose files were removed saves its data while it closes
      automountServiceAccountToken: false
      enableServiceLinks: false  # they would list all tenants
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      {{- if .Values.spread }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ $labels }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 7481
        runAsGroup: 7481
        fsGroup: 7481
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: member
          image: {{ required "name the image of your program, with --set image=NAME:TAG" .Values.image | quote }}
          command: [{{ quote .Values.program }}, serve, /data/member]
          args:
            - --listen=0.0.0.0:7481
            - --advertise=$(POD).{{ $domain }}:7481
            - --cluster={{ join "," $cluster }}
            - --secret=/secret/cluster
            - --http-token=/secret/token
            - --http-hosts={{ join "," $hosts }}
            {{- range $field, $value := .Values.settings }}
            {{- /* Without toJson, a million would be 1e+06. */}}
            - {{ kindIs "string" $value | ternary $value (toJson $value) | printf "--set=%s=%s" $field | quote }}
            {{- end }}
            {{- range .Values.args }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: FLOTILLA_SECRET, value: /secret/cluster}  # for `kubectl exec`
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          ports: [{name: flotilla, containerPort: 7481}]
          # There is no liveness probe: after a fault the program ends by itself, and a long start must not be cut short.
          readinessProbe:
            httpGet: {path: /readyz, port: 7481}
            periodSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /secret, readOnly: true}
            - {name: tmp, mountPath: /tmp}  # for `export`
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: secret, secret: {secretName: {{ $name }}, defaultMode: 0440}}
        - {name: tmp, emptyDir: {}}
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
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
