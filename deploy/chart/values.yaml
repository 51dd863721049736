# The manual: docs/operating/kubernetes-install.md and kubernetes-operate.md.

# The number of nodes: 3, 5 or 7. Change it with `helm upgrade`, not with `kubectl scale`.
replicas: 3

image:
  # Where you have pushed the image of deploy/Dockerfile. There is no public image, so the default
  # names no registry that somebody else controls.
  repository: localhost/binraft
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The name of the pods and Services. The default is the name of the release.
fullnameOverride: ""
clusterDomain: cluster.local

# The identity of the cluster. By default the chart generates one, and bootstraps the new cluster.
# With your own, you run `binraft bootstrap` once yourself. Required with Argo CD or `helm template`.
clusterId: ""

# A Secret with the keys cluster.secret, app.password, administrator.password and binlog.password.
# By default the chart generates one. Required with Argo CD or `helm template`.
existingSecret: ""

tls:
  # A Secret with tls.crt and tls.key, to show to clients instead of the cluster's own certificate.
  # With its ca.crt, commands in a pod verify the other pods.
  existingSecret: ""

persistence:
  # 1.5 times the size of your tables, plus 3 GiB. With backups, 2.5 times.
  size: 20Gi
  # The default is the default storage class.
  storageClass: ""

# The limit leaves 1 GiB for a backup. A CPU limit would delay heartbeats, and so cause elections.
resources:
  requests: { cpu: 250m, memory: 2Gi }
  limits: { memory: 3Gi }

# Further fields of node.yaml; see docs/reference/configuration.md. These sizes suit 2 GiB.
# `audit: { to: journal }` adds an audit log to the output of each pod.
config:
  mysql:
    bufferPoolMiB: 512
    timeZones: true
    options:
      # MySQL's default is from 1 to 4 GiB, by the memory of the host and not of the pod.
      temptable_max_ram: 256M
  proxy:
    sessionsMax: 500

# The Service NAME-primary, which leads straight to the primary. The nodes keep it pointed there.
primaryService:
  # It needs a Role, which lets the nodes change this one Service. Turn it off if you may create none.
  enabled: true
  # Lets the nodes change nothing but the selected pod. This needs Kubernetes 1.30, and the right
  # to create a ValidatingAdmissionPolicy.
  admissionPolicy: false

# The Services NAME and NAME-read-only. The port is also that of the others.
service:
  type: ClusterIP
  port: 3306
  annotations: {}

# Pods are spread evenly over the hosts, and over the zones where that is possible.
spread:
  # A pod stays pending rather than share a host with another one. Set this in production.
  requireHosts: false
  # A pod stays pending rather than make the zones uneven.
  requireZones: false

# The last two minutes are for the switchover and MySQL's shutdown. A stopping primary may use the
# time before them to wait for a replica that lags.
terminationGracePeriodSeconds: 720

# Allows `helm upgrade` while a pod is down, although stopping another one may interrupt writes.
upgradeWhileDegraded: false

backup:
  # s3://BUCKET/PREFIX, or a directory from extraVolumeMounts that all pods share.
  target: ""
  # A Secret whose key backup.key encrypts the backup.
  keySecret: ""
  # 0 keeps everything.
  keepDays: 0
  # A daily test restore. It needs space for one more copy of the data, and 2 GiB more memory.
  prove: false

# A new cluster starts with the data of this backup.
restore:
  from: ""
  keySecret: ""
  # A time such as 2026-12-26T17:27:00Z. The default is the end of the backup.
  toTime: ""

# How backup and restore reach S3.
s3:
  # A Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  existingSecret: ""
  region: ""
  endpoint: ""

# Resources for the Prometheus Operator.
prometheus:
  podMonitor: false
  # The alert rules cover all clusters that a Prometheus scrapes, so turn them on in one release.
  rules: false
  # The labels by which your Prometheus selects these resources.
  labels: {}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  # Otherwise the kubelet visits every file of the volume at each start.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

# These go into the pods as they are.
serviceAccountName: ""
priorityClassName: ""
nodeSelector: {}
nodeAffinity: {}
tolerations: []
podLabels: {}
podAnnotations: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
# A monitoring agent finds its own pod's MySQL at 127.0.0.1:7106.
extraContainers: []
