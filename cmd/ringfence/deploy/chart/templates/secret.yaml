{{- if not .Values.existingSecret }}
{{- $name := include "ringfence.secret" . }}
{{- $old := lookup "v1" "Secret" .Release.Namespace $name }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" .Release.Name) }}
{{- if and (not $old) $claim }}
{{- fail (printf "the cluster has volumes, but the Secret %s is missing, and new keys would fit neither its tokens nor its backup; create a Secret from your copy, or with new keys as values.yaml shows, and name it in existingSecret" $name) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ quote $name }}
  labels: {{- include "ringfence.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep # like the volumes; the backup cannot be read without it
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    argocd.argoproj.io/sync-wave: "-2" # before the job for scaling
# A tool that only renders the chart draws new keys each time. Kubernetes then refuses them.
immutable: true
{{- if $old }}
data: {{ toJson $old.data }}
{{- else }}
{{- $ca := genCAWithKey .Release.Name 36500 (genPrivateKey "ecdsa") }}
data:
  ca.crt: {{ b64enc $ca.Cert }}
  ca.key: {{ b64enc $ca.Key }}
  token: {{ randAlphaNum 32 | b64enc }}
  backup.key: {{ randBytes 32 | sha256sum | printf "rfkey1-raw-%s\n" | b64enc }}
{{- end }}
{{- end }}
