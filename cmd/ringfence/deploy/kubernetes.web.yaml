# A part of kustomization.yaml. Point your Ingress at this Service.
apiVersion: v1
kind: Service
metadata:
  name: ringfence-web
  labels:
    app.kubernetes.io/name: ringfence
spec:
  selector:
    app.kubernetes.io/name: ringfence
  ports:
    - {name: web, port: 7423, targetPort: web}
