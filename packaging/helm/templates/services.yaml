# Gives each member a name. A member gets ready only after it has found the others, so the names must exist before that.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "flotilla.domain" . }}
  labels: {{ include "flotilla.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "flotilla.labels" . }}
  ports: [{name: flotilla, port: 7481}]
---
# For clients.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "flotilla.name" . }}
  labels: {{ include "flotilla.labels" . }}
spec:
  selector: {{ include "flotilla.labels" . }}
  ports: [{name: flotilla, port: 7481}]
