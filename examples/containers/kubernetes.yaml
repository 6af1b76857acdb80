# A cluster of three members, on three nodes. Push the image of packaging/Containerfile to your registry, and name it below.
#
#   flotilla secret cluster && flotilla secret token
#   kubectl create secret generic flotilla --from-file=cluster --from-file=token
#   kubectl apply -f kubernetes.yaml
#   kubectl exec flotilla-0 -- flotilla status --wait
#
# `kubectl scale` does not change who votes. docs/operate.md says how to add and remove members.

# Gives each member a name. A member gets ready only after it has found the others, so the names must exist before that.
apiVersion: v1
kind: Service
metadata:
  name: flotilla-members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: flotilla}
  ports: [{name: flotilla, port: 7481}]
---
# For clients: http://flotilla:7481/, with the token.
apiVersion: v1
kind: Service
metadata:
  name: flotilla
spec:
  selector: {app: flotilla}
  ports: [{name: flotilla, port: 7481}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: flotilla
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: flotilla}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flotilla
spec:
  serviceName: flotilla-members
  replicas: 3
  podManagementPolicy: Parallel  # a new cluster forms only when all its members run
  selector:
    matchLabels: {app: flotilla}
  template:
    metadata:
      labels: {app: flotilla}
    spec:
      # After the wait of preStop, a member whose files were removed saves its data while it closes.
      terminationGracePeriodSeconds: 4500
      automountServiceAccountToken: false
      affinity:
        podAntiAffinity:
          # Remove this to try the cluster on fewer than three nodes.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: flotilla}
      securityContext:
        runAsNonRoot: true
        runAsUser: 7481
        runAsGroup: 7481
        fsGroup: 7481
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: flotilla
          image: registry.example/flotilla
          # The image runs `flotilla serve /data/member` with these options.
          args:
            - --listen=0.0.0.0:7481
            - --advertise=$(POD).flotilla-members:7481
            - --cluster=flotilla-0.flotilla-members:7481,flotilla-1.flotilla-members:7481,flotilla-2.flotilla-members:7481
            - --secret=/secret/cluster
            - --http-token=/secret/token
            - --http-hosts=flotilla,flotilla.$(NAMESPACE),flotilla.$(NAMESPACE).svc,flotilla.$(NAMESPACE).svc.cluster.local
            # These fit the memory request below; see docs/kubernetes.md.
            - --set=client_memory_bytes_max=128MiB
            - --set=pending_bytes_max=64MiB
            - --set=write_buffer_bytes=64MiB
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: FLOTILLA_SECRET, value: /secret/cluster}  # for preStop and `kubectl exec`
          ports: [{name: flotilla, containerPort: 7481}]
          # There is no liveness probe: after a fault the program ends by itself, and a long start must not be cut short.
          readinessProbe:
            httpGet: {path: /readyz, port: 7481}
            periodSeconds: 5
          # A rolling update ignores the disruption budget, and stops a member even if another one is down.
          lifecycle:
            preStop:
              exec: {command: [flotilla, may-stop, --timeout=3600s, --drain=5s]}
          resources:
            requests: {cpu: 500m, memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /secret, readOnly: true}
      volumes:
        - {name: secret, secret: {secretName: flotilla, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
