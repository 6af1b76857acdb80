{{- /*
As a hook, the Secret is no part of the release, so no upgrade, rollback or uninstall touches it. It is made only if it is
known to be missing. Without an API server, as in `helm template`, even the lookup of a list returns nothing.
*/}}
{{- $name := include "flotilla.name" . }}
{{- if and (lookup "v1" "Service" .Release.Namespace "") (not (lookup "v1" "Secret" .Release.Namespace $name)) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{ include "flotilla.labels" . }}
  annotations: {helm.sh/hook: pre-install}
data:
  {{- range list "cluster" "token" }}
  {{ . }}: {{ randBytes 32 | sha256sum | printf "%s\n" | b64enc }}
  {{- end }}
{{- end }}
