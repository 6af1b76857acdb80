{{- $name := include "flotilla.name" . }}
{{- $addresses := include "flotilla.addresses" . }}
# A rollback renders no template, so checks.yaml cannot refuse it. Helm runs this hook of the revision to which it returns.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-rollback-check
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      {{- include "flotilla.pod" . | nindent 6 }}
      containers:
        - name: check
          {{- include "flotilla.container" . | nindent 10 }}
          resources: {requests: {cpu: 10m, memory: 128Mi}, limits: {cpu: 500m, memory: 128Mi}}
          command: [{{ quote .Values.program }}, may-stop]
          args:
            - --connect={{ $addresses }}
            - --all-except={{ $addresses }}
          volumeMounts:
            - {name: secret, mountPath: /secret, readOnly: true}
      volumes:
        {{- include "flotilla.secretVolume" . | nindent 8 }}
{{- if .Values.guardScaling }}
{{- $policy := printf "%s.%s" $name .Release.Namespace }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [statefulsets/scale], resourceNames: [{{ $name }}]}
  validations:
    - expression: "!has(object.spec.replicas) || object.spec.replicas == 0 || object.spec.replicas >= {{ .Values.replicas }}"
      message: >-
        {{ $name }} has {{ .Values.replicas }} voters, and this would stop some of them. To shrink it, run `helm upgrade`
        with a lower `replicas`, which says what to do first.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
{{- end }}
