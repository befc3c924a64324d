# Before the StatefulSet changes, the nodes leave whose pods it will delete. If they cannot, this
# job fails, and Helm changes nothing.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-scale
  labels: {{- include "ringfence.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    # Argo CD would run a Helm hook before everything else, even at the installation. Its own
    # annotations put the job after the Secret that it needs, and before the StatefulSet.
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
    argocd.argoproj.io/sync-wave: "-1"
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        {{- include "ringfence.labels" . | nindent 8 }}
        app.kubernetes.io/component: scale
    spec:
      {{- include "ringfence.pod" . | nindent 6 }}
      restartPolicy: Never
      initContainers:
        - name: certificate
          {{- include "ringfence.container" . | nindent 10 }}
          {{- include "ringfence.smallResources" . | nindent 10 }}
          args: [pod, certificate, admin, helm, /keys, /tls, --lifetime=48h]
          volumeMounts: {{- include "ringfence.mounts" . | nindent 12 }}
      containers:
        - name: scale
          {{- include "ringfence.container" . | nindent 10 }}
          {{- include "ringfence.smallResources" . | nindent 10 }}
          args: [pod, scale, {{ .Release.Name }}-nodes.{{ .Release.Namespace }}, {{ int .Values.replicas | quote }}]
          env: {{- include "ringfence.env" . | nindent 12 }}
          volumeMounts: {{- include "ringfence.mounts" . | nindent 12 }}
      volumes: {{- include "ringfence.volumes" . | nindent 8 }}
