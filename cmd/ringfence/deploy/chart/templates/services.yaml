# Leads to all pods, for gossip and for the job that scales.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{- include "ringfence.selector" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # nodes are not ready before they have found each other
  selector: {{- include "ringfence.selector" . | nindent 4 }}
  ports:
    - {name: gossip, port: 7421}
    - {name: http, port: 7422}
---
# For commands and programs.
apiVersion: v1
kind: Service
metadata:
  name: {{ quote .Release.Name }}
  labels: {{- include "ringfence.labels" . | nindent 4 }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "ringfence.selector" . | nindent 4 }}
  ports:
    - {name: calls, port: 7420, targetPort: calls}
---
# For visitors and the console.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-web
  labels: {{- include "ringfence.labels" . | nindent 4 }}
spec:
  type: {{ .Values.service.webType }}
  {{- if eq .Values.service.webType "LoadBalancer" }}
  externalTrafficPolicy: Local # or Workers would see machines' addresses instead of visitors'
  {{- end }}
  selector: {{- include "ringfence.selector" . | nindent 4 }}
  ports:
    - {name: web, port: 7423, targetPort: web}
