# Three servers with TLS. See docs/operate/operations.md#run-on-kubernetes.
apiVersion: v1
kind: Namespace
metadata:
  name: veche
---
# The servers find each other by these names, also before they are ready: the cluster is
# founded when all have met.
apiVersion: v1
kind: Service
metadata:
  name: veche-peers
  namespace: veche
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: veche}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
---
# Clients use https://veche.veche.svc:2379, which leads to a server that is ready.
apiVersion: v1
kind: Service
metadata:
  name: veche
  namespace: veche
spec:
  selector: {app: veche}
  ports:
    - {name: client, port: 2379}
    - {name: http, port: 2381}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: veche
  namespace: veche
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: veche}
---
# The founders. They are not among the StatefulSet's own variables, so that applying this file
# again does not undo the kubectl set env of that page.
apiVersion: v1
kind: ConfigMap
metadata:
  name: veche-founders
  namespace: veche
data:
  VECHE_INITIAL_CLUSTER: veche-0=veche-0.veche-peers:2380,veche-1=veche-1.veche-peers:2380,veche-2=veche-2.veche-peers:2380
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: veche
  namespace: veche
spec:
  replicas: 3
  serviceName: veche-peers
  podManagementPolicy: Parallel # none becomes ready alone
  minReadySeconds: 10 # between two restarts of an update
  selector:
    matchLabels: {app: veche}
  template:
    metadata:
      labels: {app: veche}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # its variables look like settings
      terminationGracePeriodSeconds: 30 # SIGTERM has a leader hand over first
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity: # two servers on one machine are lost together
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: veche}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: veche}
      containers:
        - name: veche
          image: REGISTRY/veche:latest
          args: [serve]
          envFrom:
            - configMapRef: {name: veche-founders}
          env:
            - name: VECHE_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - {name: VECHE_TLS, value: /tls/$(VECHE_NAME)}
            - {name: VECHE_DATA_DIR, value: /data/veche}
            - {name: VECHE_ADVERTISE_CLIENT, value: "$(VECHE_NAME).veche-peers.veche.svc:2379"}
            - {name: VECHE_ADVERTISE_PEER, value: "$(VECHE_NAME).veche-peers:2380"}
            - {name: VECHE_HTTP_HOSTS, value: "veche,veche.veche,*.veche-peers,*.veche.svc,*.veche.svc.cluster.local"}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: http, containerPort: 2381}
          # Ready is a server that reaches a leader, votes, and keeps up with the others.
          # The other two probes fail only if a restart can help.
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300 # a large log takes time to read
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 4Gi} # of the store, the log, and what clients make the server hold
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        # All pods have one template, so each gets the keys of all, and uses those of its name.
        - name: tls
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: veche-0, items: [{key: ca.crt, path: veche-0/ca.crt}, {key: tls.crt, path: veche-0/tls.crt}, {key: tls.key, path: veche-0/tls.key}]}
              - secret: {name: veche-1, items: [{key: ca.crt, path: veche-1/ca.crt}, {key: tls.crt, path: veche-1/tls.crt}, {key: tls.key, path: veche-1/tls.key}]}
              - secret: {name: veche-2, items: [{key: ca.crt, path: veche-2/ca.crt}, {key: tls.crt, path: veche-2/tls.crt}, {key: tls.key, path: veche-2/tls.key}]}
              - secret: {name: veche-clients, optional: true, items: [{key: ca.crl, path: veche-0/ca.crl}, {key: tokens, path: veche-0/tokens}]}
              - secret: {name: veche-clients, optional: true, items: [{key: ca.crl, path: veche-1/ca.crl}, {key: tokens, path: veche-1/tokens}]}
              - secret: {name: veche-clients, optional: true, items: [{key: ca.crl, path: veche-2/ca.crl}, {key: tokens, path: veche-2/tokens}]}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
