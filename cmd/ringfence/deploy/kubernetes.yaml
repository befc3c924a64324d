# Three nodes, each on its own machine. For a new cluster, prefer the Helm chart beside this file.
# Put in your image and the size of your disks, and create a CA and an admin token:
#
#   ringfence cert init shop
#   (umask 077; head -c 24 /dev/urandom | base64 > token)
#   kubectl create secret generic ringfence-tls --from-file=certs
#   kubectl create secret generic ringfence-token --from-file=token
#   kubectl apply -f kubernetes.yaml
#
# A running cluster without TLS cannot change to this file pod by pod: the rollout stops at the
# first one. Follow "A cluster without TLS" in cmd/docs/containers.md.
#
# A second cluster in the namespace needs another --cluster-name. With kustomization.yaml, point an
# Ingress at ringfence-web and set --console-host and --trusted-proxies; a second Worker needs routes.
#
# Grow by raising replicas. To shrink, let the last pod leave, and DELETE ITS VOLUME ONLY AFTERWARDS:
#
#   ip=$(kubectl get pod ringfence-3 -o jsonpath={.status.podIP})
#   kubectl exec ringfence-0 -- /ringfence leave --server=$ip:7420 --timeout=1h
#   kubectl scale statefulset ringfence --replicas=3
#   kubectl delete pvc data-ringfence-3
#
# Upgrade with `kubectl set image statefulset/ringfence '*=shop:2'`. For a canary, first set the
# partition below to 2, and to 0 once ringfence-2 works.
#
# Zones. Existing pods stay with their volumes. Pods need the label topology.kubernetes.io/zone, which
# Kubernetes sets since 1.35; before that, use one StatefulSet per zone, with a fixed --zone:
#
#   sed -i '/# ZONES$/s/# //' kubernetes.yaml
#
# A backup, with BACKUP_URL and the AWS variables in backup.env. KEEP A COPY OF THE KEY ELSEWHERE:
#
#   ringfence backup keygen > backup.key
#   kubectl create secret generic ringfence-backup-key --from-file=backup.key
#   kubectl create secret generic ringfence-backup --from-env-file=backup.env
#   sed -i '/# BACKUP$/s/# //' kubernetes.yaml
#
# A restore of that backup whenever all volumes are empty. Keep the init container's image,
# --bootstrap-expect and mounts like the node's. To go back in time, scale to 0, delete the volumes,
# add --at=BOOKMARK, --replace and --yes, and scale up. Then remove them, or the next recovery fails.
#
#   sed -i '/# RESTORE$/s/# //' kubernetes.yaml
apiVersion: v1
kind: Service
metadata:
  name: ringfence-nodes
  labels:
    app.kubernetes.io/name: ringfence
spec:
  clusterIP: None # the name leads to the addresses of all nodes
  # Nodes are not ready before they have found each other.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: ringfence
  ports:
    - {name: gossip, port: 7421}
---
# For programs and commands, with a token or a certificate: --server ringfence:7420
apiVersion: v1
kind: Service
metadata:
  name: ringfence
  labels:
    app.kubernetes.io/name: ringfence
spec:
  selector:
    app.kubernetes.io/name: ringfence
  ports:
    - {name: calls, port: 7420, targetPort: calls}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ringfence
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: ringfence
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ringfence
  labels:
    app.kubernetes.io/name: ringfence
spec:
  serviceName: ringfence-nodes
  replicas: 3
  podManagementPolicy: Parallel # the first node is ready when all have found each other
  # A node is ready when it has caught up. This wait is for code that crashes at its first calls:
  # it stops the roll-out. Before Kubernetes 1.34 it has no effect together with Parallel.
  minReadySeconds: 30
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      partition: 0 # nodes with a lower number keep the old version
  selector:
    matchLabels:
      app.kubernetes.io/name: ringfence
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ringfence
    spec:
      # Longer than the stop delay, --drain-timeout (25 s) and the 8 s that a node may take after it.
      terminationGracePeriodSeconds: 50
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity: # a machine that fails takes one node with it
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: ringfence
      # topologySpreadConstraints: # ZONES
      #   - topologyKey: topology.kubernetes.io/zone # ZONES
      #     maxSkew: 1 # ZONES
      #     whenUnsatisfiable: DoNotSchedule # ZONES
      #     labelSelector: {matchLabels: {app.kubernetes.io/name: ringfence}} # ZONES
      # initContainers: # RESTORE
      #   - name: restore # RESTORE
      #     image: ringfence:latest # RESTORE
      #     imagePullPolicy: IfNotPresent # RESTORE
      #     args: # RESTORE
      #       - restore # RESTORE
      #       - --if-empty # RESTORE
      #       - --data=/var/lib/ringfence/node # RESTORE
      #       - --from=$(BACKUP_URL) # RESTORE
      #       - --backup-key-file=/backup-key/backup.key # RESTORE
      #       - --pod=$(POD_NAME) # RESTORE
      #       - --peers=ringfence-nodes:7420 # RESTORE
      #       - --bootstrap-expect=3 # RESTORE
      #     envFrom: [{secretRef: {name: ringfence-backup}}] # RESTORE
      #     env: # RESTORE
      #       - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}} # RESTORE
      #       - {name: RINGFENCE_TLS, value: /tls} # RESTORE
      #     resources: {requests: {cpu: "1", memory: 2Gi}, limits: {memory: 2Gi}} # RESTORE
      #     securityContext: # RESTORE
      #       allowPrivilegeEscalation: false # RESTORE
      #       readOnlyRootFilesystem: true # RESTORE
      #       capabilities: {drop: [ALL]} # RESTORE
      #     volumeMounts: # RESTORE
      #       - {name: data, mountPath: /var/lib/ringfence} # RESTORE
      #       - {name: tmp, mountPath: /tmp} # RESTORE
      #       - {name: tls, mountPath: /tls, readOnly: true} # RESTORE
      #       - {name: backup-key, mountPath: /backup-key, readOnly: true} # RESTORE
      containers:
        - name: ringfence
          image: ringfence:latest
          # This uses an image on the machine. If you push new builds to the same tag, write Always.
          imagePullPolicy: IfNotPresent
          args:
            - node
            - --data=/var/lib/ringfence/node # not the volume itself: that may have a lost+found
            - --listen=0.0.0.0:7420
            - --advertise-listen=$(POD_IP)
            - --join=ringfence-nodes:7421
            - --bootstrap-expect=3 # stays when you add nodes
            - --cluster-name=$(POD_NAMESPACE) # a new pod may get another cluster's old address
            # - --zone=$(ZONE) # ZONES
            # - --backup=$(BACKUP_URL) # BACKUP
            # - --backup-key-file=/backup-key/backup.key # BACKUP
          # envFrom: [{secretRef: {name: ringfence-backup}}] # BACKUP
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            # - name: ZONE # ZONES
            #   valueFrom: # ZONES
            #     fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"} # ZONES
            - name: RINGFENCE_TOKEN # so that /v1/admin/ trusts no sidecar or forwarded port
              valueFrom:
                secretKeyRef: {name: ringfence-token, key: token}
            - name: RINGFENCE_STOP_DELAY # Services learn late that a pod stops
              value: 10s
            - name: GOMEMLIMIT
              value: 1800MiB # a tenth below the limit
            - {name: RINGFENCE_TLS, value: /tls}
          ports:
            - {name: calls, containerPort: 7420}
            - {name: gossip, containerPort: 7421}
            - {name: gossip-udp, containerPort: 7421, protocol: UDP}
            - {name: http, containerPort: 7422}
          # The port answers once the data is open. /healthz itself may take 5 s.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 6
            periodSeconds: 2
            failureThreshold: 300
          # A disk that hangs for a while is no reason to restart: other nodes serve its shards.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 6
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/ringfence}
            - {name: tmp, mountPath: /tmp}
            - {name: tls, mountPath: /tls, readOnly: true}
            # - {name: backup-key, mountPath: /backup-key, readOnly: true} # BACKUP
      volumes:
        - {name: tmp, emptyDir: {}} # for imports, and for copying and verifying backups
        - {name: tls, secret: {secretName: ringfence-tls, defaultMode: 0440}}
        # - {name: backup-key, secret: {secretName: ringfence-backup-key, defaultMode: 0440}} # BACKUP
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
