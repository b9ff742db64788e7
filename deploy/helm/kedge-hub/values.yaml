# SPDX-License-Identifier: Apache-2.0
# See docs/how-to/hub-in-kubernetes.md.

image:
  # Required: where you have pushed the image of the release, such as registry.example.com/kedge.
  repository: ""
  # The default is the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets. They apply to all images.
  pullSecrets: []

toolImages:
  # It must have the minor version of your sites or one of the next three.
  kubeApiserver: registry.k8s.io/kube-apiserver:v1.37.3
  # Only needed with etcd.
  kubectl: registry.k8s.io/kubectl:v1.37.3
  # Its /bin/busybox must be linked statically, because it runs in the other images.
  busybox: docker.io/library/busybox:1.37.0-uclibc

hub:
  # Where sites reach the hub, as HOST:PORT in order of preference. Join tokens and connected sites get this list.
  advertise: []
  # Each `service` also takes annotations, clusterIP, nodePort, externalTrafficPolicy, loadBalancerClass and
  # loadBalancerSourceRanges.
  service:
    type: LoadBalancer
    port: 2390
  # The text of a rule file. Use --set-file hub.rules=FILE.
  rules: ""
  # Further options of `kedge serve`, such as quota-backend-bytes.
  config: {}
  # The number of daily snapshots to keep on the volume, as far as it has space to spare. 0 turns them off.
  snapshots: 7
  resources:
    requests: {cpu: 100m, memory: 128Mi}

# The volume of a hub without etcd. These values cannot change later. To enlarge the volume, edit its claim.
persistence:
  size: 10Gi
  # Use block storage, never a network file system. Empty selects the default class.
  storageClass: ""
  existingClaim: ""

# Stops the hub and its API servers, so that you can restore a backup to the volume.
maintenance: false

etcd:
  # URLs of an etcd cluster. With them, the chart needs no volume.
  endpoints: []
  # A Secret with ca.crt, tls.crt and tls.key for https endpoints.
  tlsSecret: ""
  # The number of hubs, and of fleet API servers.
  replicas: 2

fleet:
  enabled: true
  # The host name or IP address in the certificate and the kubeconfig. The default is the DNS name of the Service.
  host: ""
  port: 6443
  service:
    type: ClusterIP
  # The second 128 addresses of the sites' Service range. This fits k3s. For kubeadm and k0s, use 10.96.0.128/25.
  serviceRange: 10.43.0.128/25
  # Serves the twins of all sites at the fleet's address, with at most this many API servers at a time. Each needs
  # about 200 MiB in the fleet's container. The fleet's administrators then administer every twin.
  twins: 0
  # Further flags of `kedge fleet serve`.
  extraArgs: []
  resources:
    requests: {cpu: 100m, memory: 384Mi}

# The sites that get a permanent API server on their twin. Without etcd, each needs a port of its own.
# An entry also takes host, service, extraArgs and resources, like the fleet.
#   - site: berlin
#     port: 6444
#     # If the site encrypts Secrets: a Secret with its configuration under the key encryption.yaml.
#     encryptionSecret: berlin-encryption
twins: []

# Single sign-on for the fleet and all twins. Users and groups get the prefix "oidc:".
oidc:
  issuerURL: ""
  clientID: ""
  usernameClaim: email
  groupsClaim: groups
  # The provider's CA in PEM format, unless it is a public one. Use --set-file oidc.ca=FILE.
  ca: ""

audit:
  # stdout: the log of each container. volume: a file audit.log for each server, which is not possible with etcd.
  destination: stdout
  # For files: the size in megabytes at which one is rotated, and the number of rotated files to keep.
  maxSize: 10
  maxBackups: 5

# These apply to all Pods.
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
# Variables for the hub and the API servers, in the format of a container's env.
extraEnv: []
