# kubernetes.yaml with Workers and a web port. cmd/docs/containers.md has the commands.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [kubernetes.yaml, kubernetes.web.yaml]
patches:
  - target: {kind: StatefulSet, name: ringfence}
    patch: |
      - {op: add, path: &args /spec/template/spec/containers/0/args/-, value: --workers}
      - {op: add, path: *args, value: "--web=:7423"}
      - {op: add, path: *args, value: --console-host=localhost} # your DNS name
      # - {op: add, path: *args, value: --trusted-proxies=10.0.5.0/24} # your ingress
      - op: add
        path: /spec/template/spec/containers/0/ports/-
        value: {name: web, containerPort: 7423}
