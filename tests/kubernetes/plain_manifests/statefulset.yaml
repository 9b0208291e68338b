apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pessoa
  labels: {app.kubernetes.io/name: pessoa}
spec:
  serviceName: pessoa
  replicas: 3
  # No node is ready before the first three run.
  podManagementPolicy: Parallel
  # A RollingUpdate ignores the disruption budget, and with Parallel it deletes a pod while one with a lower number is down.
  # A preStop hook could only delay that until the grace period ends. To update the pods, evict them.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: pessoa}
  template:
    metadata:
      labels: {app.kubernetes.io/name: pessoa}
    spec:
      # Service links would set variables that begin with PESSOA_, which a node reads as settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 300
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: pessoa}
      containers:
        - name: pessoa
          image: pessoa
          # The list stays as it is when replicas are added.
          args:
            - start
            - --new
            - --join
            - pessoa-0.$(DOMAIN):18881,pessoa-1.$(DOMAIN):18881,pessoa-2.$(DOMAIN):18881
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: DOMAIN, value: pessoa.$(POD_NAMESPACE).svc}
            - {name: PESSOA_ADVERTISE, value: $(POD_NAME).$(DOMAIN)}
            # Clients bootstrap from the service, and on a secured cluster they verify the name that they dial.
            - {name: PESSOA_TLS_NAMES, value: "pessoa,pessoa.$(POD_NAMESPACE),$(DOMAIN),$(DOMAIN).cluster.local"}
            # To secure a new cluster: kubectl create secret generic pessoa --from-file=secret=<(pessoa security secret)
            - {name: PESSOA_SECRET, valueFrom: {secretKeyRef: {name: pessoa, key: secret, optional: true}}}
            # The Secret pessoa-bucket gives the cluster a bucket.
            - {name: PESSOA_BUCKET, valueFrom: {secretKeyRef: {name: pessoa-bucket, key: bucket, optional: true}}}
            - {name: AWS_ACCESS_KEY_ID, valueFrom: {secretKeyRef: {name: pessoa-bucket, key: access-key-id, optional: true}}}
            - {name: AWS_SECRET_ACCESS_KEY, valueFrom: {secretKeyRef: {name: pessoa-bucket, key: secret-access-key, optional: true}}}
            # Below the root of the volume, which may have files of its own.
            - {name: PESSOA_DATA, value: /var/lib/pessoa/data}
          ports:
            - {name: rpc, containerPort: 18880}
            - {name: peer, containerPort: 18881}
            - {name: http, containerPort: 18882}
            - {name: kafka, containerPort: 9092}
          # HTTP answers only after recovery, and after a majority of the voters is up. A restart helps with neither.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 43200
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # The disruption budget allows the next eviction only when the replicas of this node are in sync.
          readinessProbe:
            httpGet: {path: "/readyz?in-sync", port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: {cpu: "1", memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/pessoa}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
