{{- $backup := .Values.backup }}

{{- /* Helm resets the values that an upgrade does not repeat. That must not end the backup. */}}
{{- if not (or $backup.url (regexMatch " --backup[= ]" (printf " %s" (join " " .Values.extraArgs)))) }}
{{- range lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name | dig "spec" "template" "spec" "containers" list }}
{{- $flag := regexFind " --backup[= ][^ ]+" (join " " .args) }}
{{- if and $flag (ne (substr 10 -1 $flag) "none") }}
{{- fail "cannot upgrade: the cluster has a backup, which these values would end; to keep your earlier values, pass --reset-then-reuse-values, or to turn the backup off, set backup.url=none" }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Refuses values that would have no effect. */}}
{{- if and (not $backup.url) (or $backup.claim $backup.credentialsSecret (compact $backup.restoreArgs)) }}
{{- fail "backup.url is missing; without it, the other values of backup have no effect" }}
{{- end }}
{{- if and (ne $backup.url "none") (ne (eq $backup.url "/backup") (ne $backup.claim "")) }}
{{- fail "for a backup in a directory, set backup.claim to a ReadWriteMany claim, and backup.url to /backup" }}
{{- end }}
{{- if and (compact $backup.restoreArgs) (not $backup.restore) }}
{{- fail "backup.restoreArgs needs backup.restore" }}
{{- end }}
{{- if and .Values.zones.enabled (semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version) }}
{{- fail "zones.enabled needs Kubernetes 1.35, which labels each pod with its zone; leave it out, or pass --zone with extraArgs and extraEnv" }}
{{- end }}
{{- with .Values.ingress }}
{{- if and (not .enabled) (or .className .annotations .extraHosts .tlsSecret) }}
{{- fail "set ingress.enabled, or remove the other values of ingress" }}
{{- end }}
{{- end }}
