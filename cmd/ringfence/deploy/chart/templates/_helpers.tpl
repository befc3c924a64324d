{{- define "ringfence.labels" -}}
app.kubernetes.io/name: ringfence
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The labels of the nodes' pods. The job for scaling must not match them. */}}
{{- define "ringfence.selector" -}}
{{ include "ringfence.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "ringfence.secret" -}}
{{ .Values.existingSecret | default (printf "%s-keys" .Release.Name) }}
{{- end }}

{{/* The backup's URL, or nothing if there is none. */}}
{{- define "ringfence.backup" -}}
{{ if ne .Values.backup.url "none" }}{{ .Values.backup.url }}{{ end }}
{{- end }}

{{/* The seconds of a duration flag in extraArgs, or 0. It takes the context and its name. */}}
{{- define "ringfence.flagSeconds" -}}
{{- $args := printf " %s" (join " " (first .).Values.extraArgs) }}
{{- $flag := regexFindAll (printf " --%s[= ][^ ]+" (last .)) $args -1 | last | default "" }}
{{- $start := toDate "2006" "2000" }}
{{- sub (dateModify (regexFind "[^= ]*$" $flag) $start | unixEpoch) (unixEpoch $start) }}
{{- end }}

{{/* What all pods share. It meets the restricted Pod Security level. */}}
{{- define "ringfence.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- end }}

{{/* The volumes of all pods. Memory keeps the CA's key off the machine's disk. */}}
{{- define "ringfence.volumes" -}}
- name: keys
  secret: {secretName: {{ include "ringfence.secret" . | quote }}, defaultMode: 0440}
- {name: tls, emptyDir: {medium: Memory}}
{{- end }}

{{/* What all containers share. */}}
{{- define "ringfence.container" -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion -}}
{{- if kindIs "float64" $tag }}{{ $tag = int64 $tag }}{{ end -}}
image: {{ printf "%s:%v" .Values.image.repository $tag | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "ringfence.smallResources" -}}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {memory: 256Mi}
{{- end }}

{{- define "ringfence.env" -}}
- {name: RINGFENCE_TLS, value: /tls}
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: RINGFENCE_TOKEN
  valueFrom: {secretKeyRef: {name: {{ include "ringfence.secret" . | quote }}, key: token}}
{{- end }}

{{- define "ringfence.mounts" -}}
- {name: keys, mountPath: /keys, readOnly: true}
- {name: tls, mountPath: /tls}
{{- end }}

{{/* What the containers with the data directory share: restore and the node. */}}
{{- define "ringfence.dataContainer" -}}
{{ include "ringfence.container" . }}
resources: {{ toJson .Values.resources }}
{{- with .Values.backup.credentialsSecret }}
envFrom: [{secretRef: {name: {{ quote . }}}}]
{{- end }}
env:
  {{- include "ringfence.env" . | nindent 2 }}
  - {name: RINGFENCE_SERVER, value: "127.0.0.1:7420"}
  - name: POD_IP
    valueFrom: {fieldRef: {fieldPath: status.podIP}}
  - name: PODS
    valueFrom: {configMapKeyRef: {name: {{ .Release.Name }}-size, key: pods}}
  - name: PEERS
    valueFrom: {configMapKeyRef: {name: {{ .Release.Name }}-size, key: peers}}
  {{- if .Values.zones.enabled }}
  - name: ZONE
    valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
  {{- end }}
  {{- range .Values.extraEnv }}
  - {{ toJson . }}
  {{- end }}
volumeMounts:
  {{- include "ringfence.mounts" . | nindent 2 }}
  - {name: data, mountPath: /var/lib/ringfence}
  - {name: state, mountPath: /run/ringfence}
  - {name: tmp, mountPath: /tmp}
  {{- if .Values.backup.claim }}
  - {name: backup, mountPath: /backup}
  {{- end }}
  {{- range .Values.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}
