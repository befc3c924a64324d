image:
  # The stock image, or that of your own program. Its entry point must be the program.
  repository: ringfence
  tag: "" # the chart's appVersion by default
  pullPolicy: IfNotPresent
  pullSecrets: [] # for example [{name: registry}]

# The number of pods. Change it with helm upgrade, which lets nodes leave before their pods go. A new
# cluster forms once all its pods run; if you lower this before that, delete the pod NAME-0.
replicas: 3

# The cluster's DNS name, for the console and for tokens. The Worker shop answers at shop.HOST.
host: localhost

# Further flags of `node`, for example [--shards=64]. A new cluster has 24 shards. The pods'
# grace period grows with --drain-timeout.
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# A Secret with the cluster's keys. By default, the chart creates NAME-keys once. Set this to restore
# from your copy of that Secret. Argo CD only renders the chart, and would draw new keys each time:
# give it your own Secret, or set this to NAME-keys after the first sync. Your own must exist before
# the installation. To create one with new keys:
#
#   ringfence cert init shop
#   ringfence backup keygen > backup.key
#   head -c 24 /dev/urandom | base64 > token
#   kubectl create secret generic keys --from-file=certs/ca.crt,certs/ca.key,token,backup.key
existingSecret: ""

# An existing ServiceAccount for the nodes, such as one whose role a backup uses with
# credentials=role. The nodes need no rights in Kubernetes.
serviceAccountName: ""

# Each pod issues its own certificate when it starts, and renews it halfway through this time.
certificateLifetime: 8760h

# How long a pod keeps serving after it has been told to stop, so that proxies learn of it first.
stopDelaySeconds: 10

storage: # Kubernetes allows no change after the installation
  size: 20Gi
  className: "" # the default class

resources:
  requests: {cpu: 500m, memory: 2Gi}
  limits: {memory: 2Gi}

service:
  type: ClusterIP # of NAME, for commands and programs: port 7420, with TLS
  # Of NAME-web, for visitors: port 7423, plain HTTP. A LoadBalancer sends only to machines with a
  # pod, which keeps visitors' addresses. Its health check must react within stopDelaySeconds.
  webType: ClusterIP

ingress:
  enabled: false
  className: ""
  annotations: {}
  extraHosts: [] # those of your Workers' routes; HOST and *.HOST are always included
  tlsSecret: "" # with a certificate for all of them

# The address ranges of your ingress controller, which may tell Workers the visitor's address.
trustedProxies: []

# With "required", each pod waits for a machine of its own. With "preferred", a machine gets several
# if there are too few, and its failure can then stop shards or lose data.
antiAffinity: required
nodeSelector: {}
tolerations: []
podAnnotations: {}

zones:
  # Spreads pods and replicas over zones. It needs Kubernetes 1.35 or later.
  enabled: false

backup:
  url: "" # s3://BUCKET/PREFIX?region=REGION, or /backup; none turns a backup off
  credentialsSecret: "" # a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
  claim: "" # a ReadWriteMany claim, which is mounted at /backup
  restore: true # restores the backup whenever all volumes are empty
  restoreArgs: [] # further flags of `restore`, for example [--at=BOOKMARK, --replace]

monitoring:
  enabled: false # creates a ServiceMonitor and the alerts, for the Prometheus Operator
  labels: {} # by which your Prometheus selects them
