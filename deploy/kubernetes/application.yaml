# An application of which one pod is the master, without servers or volumes. README.md beside this file says how to use it.
apiVersion: v1
kind: Namespace
metadata:
  name: scheduler
---
# The candidates find each other by this name. It must list every pod that runs, also those that are
# not ready or are terminating: a candidate that it omits could found a second cluster.
apiVersion: v1
kind: Service
metadata:
  name: scheduler-peers
  namespace: scheduler
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: scheduler} # no version, so that old and new pods see each other
  ports:
    - {name: peer, port: 7000}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: scheduler
  namespace: scheduler
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow # a pod that cannot take part must not block a drain
  selector:
    matchLabels: {app: scheduler}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: scheduler
  namespace: scheduler
spec:
  replicas: 3
  strategy: # an old pod stops only once a new one can take over its vote
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  minReadySeconds: 5
  selector:
    matchLabels: {app: scheduler}
  template:
    metadata:
      labels: {app: scheduler}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # its variables can look like settings
      terminationGracePeriodSeconds: 30 # the job's own shutdown, and 6 s to release the term and hand the vote over
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints: # two voters on one machine are lost together
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {app: scheduler}
      containers:
        - name: scheduler
          image: scheduler # yours, with the programs /veche and /scheduler
          command: [/veche]
          args:
            - elect
            - job
            - --ephemeral
            - --peers=dns:scheduler-peers.scheduler.svc.cluster.local.:7000 # the last dot turns the search list off
            - --expect=3
            - --dns-delay=45s # DNS caches keep an answer for up to 30 s
            - --secret-file=/secret/veche.secret
            - --
            - /scheduler
          ports:
            - {name: peer, containerPort: 7000}
          # There is no liveness probe, since a restart does not help a pod that waits for the others.
          readinessProbe:
            httpGet: {path: /readyz, port: peer}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 100m, memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: tmp, mountPath: /tmp} # the voter's data directory is below it
            - {name: secret, mountPath: /secret, readOnly: true}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: secret
          secret:
            secretName: scheduler-veche
            defaultMode: 0440
            items: [{key: veche.secret, path: veche.secret}]
