{{- $name := .Release.Name }}
{{- $backup := .Values.backup }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote $name }}
  labels: {{- include "ringfence.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "ringfence.selector" . | nindent 6 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  labels: {{- include "ringfence.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ int .Values.replicas }}
  podManagementPolicy: Parallel # the first pod waits for the others
  minReadySeconds: 10 # halts a rollout of code that crashes at its first calls
  selector:
    matchLabels: {{- include "ringfence.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ringfence.selector" . | nindent 8 }}
      annotations: {{ toJson (merge (dict "kubectl.kubernetes.io/default-container" "ringfence") .Values.podAnnotations) }}
    spec:
      {{- include "ringfence.pod" . | nindent 6 }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- $delay := max .Values.stopDelaySeconds (include "ringfence.flagSeconds" (list . "stop-delay")) }}
      {{- $drain := max 25 (include "ringfence.flagSeconds" (list . "drain-timeout")) }}
      # The delay, --drain-timeout, and more than the 8 s that a node may take after it.
      terminationGracePeriodSeconds: {{ add $delay $drain 15 }}
      affinity:
        podAntiAffinity:
          {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "ringfence.selector" . | fromYaml)) }}
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 100, podAffinityTerm: {{ toJson $term }}}
          {{- end }}
      {{- if .Values.zones.enabled }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- include "ringfence.selector" . | nindent 14 }}
      {{- end }}
      initContainers:
        - name: certificate
          {{- include "ringfence.container" . | nindent 10 }}
          {{- include "ringfence.smallResources" . | nindent 10 }}
          args: [pod, certificate, node, $(POD_NAME), /keys, /tls, --lifetime={{ .Values.certificateLifetime }}]
          env: {{- include "ringfence.env" . | nindent 12 }}
          volumeMounts: {{- include "ringfence.mounts" . | nindent 12 }}
        {{- if and (include "ringfence.backup" .) $backup.restore }}
        - name: restore
          {{- include "ringfence.dataContainer" . | nindent 10 }}
          args:
            - restore
            - --if-empty
            - --data=/var/lib/ringfence/node
            - {{ printf "--from=%s" $backup.url | quote }}
            - --backup-key-file=/keys/backup.key
            - --pod=$(POD_NAME)
            - --peers=$(PEERS)
            - --bootstrap-expect=$(PODS)
            {{- range compact $backup.restoreArgs }}
            - {{ quote . }}
            {{- end }}
        {{- end }}
      containers:
        - name: ringfence
          {{- include "ringfence.dataContainer" . | nindent 10 }}
          args:
            - pod
            - node
            - --pod=$(POD_NAME)
            - --pods=$(PODS)
            - --pod-state=/run/ringfence
            - --peers=$(PEERS)
            - --data=/var/lib/ringfence/node # the volume itself may have a lost+found
            - --listen=0.0.0.0:7420
            - --advertise-listen=$(POD_IP)
            - --join={{ $name }}-nodes:7421
            # A new pod may get the old address of another cluster's, with the same CA.
            - --cluster-name={{ printf "%s.%s" $name .Release.Namespace | trunc 63 }}
            - --web=:7423
            - --console-host={{ .Values.host }}
            - --tls-lifetime={{ .Values.certificateLifetime }}
            - --stop-delay={{ int .Values.stopDelaySeconds }}s
            {{- with .Values.trustedProxies }}
            - {{ printf "--trusted-proxies=%s" (join "," .) | quote }}
            {{- end }}
            {{- if .Values.zones.enabled }}
            - --zone=$(ZONE)
            {{- end }}
            {{- with $backup.url }}
            - {{ printf "--backup=%s" . | quote }}
            {{- end }}
            {{- if include "ringfence.backup" . }}
            - --backup-key-file=/keys/backup.key
            {{- end }}
            {{- range compact .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          ports:
            - {name: calls, containerPort: 7420}
            - {name: gossip, containerPort: 7421}
            - {name: http, containerPort: 7422}
            - {name: web, containerPort: 7423}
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
          # A node that leaves must be out of the Service within the stop delay.
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            timeoutSeconds: 3
            periodSeconds: 2
            failureThreshold: 2
            {{- if semverCompare "<1.34.0-0" .Capabilities.KubeVersion.Version }}
            successThreshold: 6 # takes 10 s; this Kubernetes ignores minReadySeconds with Parallel
            {{- end }}
      volumes:
        {{- include "ringfence.volumes" . | nindent 8 }}
        - {name: state, emptyDir: {}}
        - {name: tmp, emptyDir: {}} # for imports, and for copying and verifying backups
        {{- with $backup.claim }}
        - {name: backup, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  # The claims outlive scaling and the release, which is Kubernetes' default.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
