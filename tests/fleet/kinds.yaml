# SPDX-License-Identifier: Apache-2.0
#
# The samples of kinds.py. An object is named `sample` unless it has another name. `update` is a merge patch, which
# must be reversible. `replace` is a merge patch of an immutable field, for which the object is deleted and created
# again. `exceptions` lists how delivery differs from kubectl on purpose:
#
#   left-out       the sync rules do not send the object to sites
#   never-updated  the site writes a binding into the spec
#   never-deleted  deleting the object would delete data or other objects
#   generation     delivery raises the generation with each change of content, and the API server never does
#   bookkeeping    an existing Namespace keeps its field managers and kubectl's annotation

# The kinds that the sync rules do not send to sites need no sample. kinds.py checks the rule.
left_out:
  APIService.apiregistration.k8s.io: Each API server registers its own.
  CertificateSigningRequest.certificates.k8s.io: Requests are made and signed at the site.
  Event: Events are replicated only from the site to the hub.
  Event.events.k8s.io: Events are replicated only from the site to the hub.
  IPAddress.networking.k8s.io: Each API server allocates its own.
  PodCertificateRequest.certificates.k8s.io: Requests are made and signed at the site.
  PriorityLevelConfiguration.flowcontrol.apiserver.k8s.io: Each API server maintains its own.
  ServiceCIDR.networking.k8s.io: Each API server creates its own.
  StorageVersionMigration.storagemigration.k8s.io: A migration rewrites the local datastore only.

fragments:
  - &pod
    nodeSelector: {kubernetes.io/hostname: till}
    containers: [{name: app, image: none.invalid/app:1}]
  - &new_image {containers: [{name: app, image: none.invalid/app:2}]}
  - &devices {devices: {requests: [{name: scanner, exactly: {deviceClassName: sample}}]}}
  # No request matches these rules, so no webhook is ever called.
  - &no_requests [{apiGroups: [none.invalid], apiVersions: [v1], operations: [CREATE], resources: [things]}]
  - &webhook
    name: sample.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: {service: {namespace: sample, name: sample}}
    rules: *no_requests
  - &schema {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
  - &reader {apiGroups: [""], resources: [pods], verbs: [get]}

samples:
  # --- configuration ---
  - object: {apiVersion: v1, kind: Namespace, metadata: {name: sample-other}}
    exceptions: [never-deleted, bookkeeping]
  - object: {apiVersion: v1, kind: ConfigMap, data: {a: "1", b: "1"}, binaryData: {c: AAEC}}
    update: {data: {a: "2", b: null, d: ""}, binaryData: null}
  - object: {apiVersion: v1, kind: ConfigMap, metadata: {name: sample-immutable}, immutable: true, data: {a: "1"}}
    replace: {data: {a: "2"}}
  - object: {apiVersion: v1, kind: ServiceAccount}
    update: {automountServiceAccountToken: false}
  - object:
      apiVersion: v1
      kind: Secret
      metadata: {name: sample-token, annotations: {kubernetes.io/service-account.name: sample}}
      type: kubernetes.io/service-account-token
  - object: {apiVersion: v1, kind: Secret, data: {a: AAEC, b: AAEC}}
    update: {data: {a: AwQF, b: null}}
    replace: {type: example.com/sample}
  - object: {apiVersion: v1, kind: LimitRange, spec: {limits: [{type: PersistentVolumeClaim, max: {storage: 5Gi}}]}}
    update: {spec: {limits: [{type: PersistentVolumeClaim, max: {storage: 6Gi}}]}}
  - object: {apiVersion: v1, kind: PodTemplate, template: {spec: *pod}}
    update: {template: {spec: *new_image}}
  - object: {apiVersion: coordination.k8s.io/v1, kind: Lease, spec: {holderIdentity: a}}
    exceptions: [left-out]
  - object:
      apiVersion: flowcontrol.apiserver.k8s.io/v1
      kind: FlowSchema
      spec: {priorityLevelConfiguration: {name: global-default}}
    exceptions: [left-out]
  - object: {apiVersion: certificates.k8s.io/v1, kind: ClusterTrustBundle, spec: {trustBundle: CERTIFICATE_1}}
    update: {spec: {trustBundle: CERTIFICATE_2}}

  # --- custom resources ---
  - object:
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: samples.example.com}
      spec:
        group: example.com
        scope: Namespaced
        names: {plural: samples, kind: Sample}
        versions: [{name: v1, served: true, storage: true, schema: *schema}]
    update:
      spec:
        names: {shortNames: [smp]}
        versions:
          - {name: v1, served: true, storage: true, schema: *schema}
          - {name: v1beta1, served: true, storage: false, schema: *schema}
    exceptions: [never-deleted]
  - object: {apiVersion: example.com/v1, kind: Sample, spec: {size: 1, text: "<ü>"}, extra: {a: 1.5}}
    update: {spec: {size: 2}, extra: null}

  # --- authorization ---
  - object: {apiVersion: rbac.authorization.k8s.io/v1, kind: Role, rules: [*reader]}
    update: {rules: [*reader, {<<: *reader, resources: [services]}]}
  - object:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRole
      metadata: {labels: {part-of: sample}}
      rules: [*reader]
    update: {rules: [{<<: *reader, verbs: [get, list]}]}
  - object:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRole
      metadata: {name: sample-aggregated}
      aggregationRule: {clusterRoleSelectors: [{matchLabels: {part-of: sample}}]}
    update:
      aggregationRule: {clusterRoleSelectors: [{matchLabels: {part-of: sample}}, {matchLabels: {part-of: other}}]}
  - object:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: RoleBinding
      roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: sample}
      subjects: [{kind: ServiceAccount, name: sample, namespace: sample}]
    update: {subjects: [{kind: Group, name: "system:nodes"}]}
    replace: {roleRef: {kind: ClusterRole}}
  - object:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRoleBinding
      roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: sample}
      subjects: [{kind: ServiceAccount, name: sample, namespace: sample}]
    update: {subjects: [{kind: Group, name: "system:nodes"}]}

  # --- storage and devices ---
  - object: {apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: sample.example.com}
    update: {allowVolumeExpansion: true}
    replace: {parameters: {speed: fast}}
  - object:
      apiVersion: storage.k8s.io/v1
      kind: VolumeAttributesClass
      driverName: sample.example.com
      parameters: {speed: fast}
    replace: {parameters: {speed: slow}} # The site must first remove the finalizer of the old object.
  - object: {apiVersion: storage.k8s.io/v1, kind: CSIDriver, spec: {attachRequired: false}}
    update: {spec: {requiresRepublish: true}}
    replace: {spec: {attachRequired: true}}
  - object: {apiVersion: storage.k8s.io/v1, kind: CSINode, spec: {drivers: []}}
    update: {spec: {drivers: [{name: sample.example.com, nodeID: sample}]}}
  - object: {apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, storageClassName: sample, capacity: 1Gi}
    update: {capacity: 2Gi}
    replace: {storageClassName: other}
  - object:
      apiVersion: storage.k8s.io/v1
      kind: VolumeAttachment
      spec: {attacher: sample.example.com, nodeName: sample, source: {persistentVolumeName: sample}}
    replace: {spec: {nodeName: other}}
  - object:
      apiVersion: v1
      kind: PersistentVolume
      spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /sample}}
    update: {spec: {capacity: {storage: 2Gi}}}
    exceptions: [never-updated, never-deleted]
  - object:
      apiVersion: v1
      kind: PersistentVolumeClaim
      spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
    exceptions: [never-updated, never-deleted]
  - object: {apiVersion: resource.k8s.io/v1, kind: DeviceClass, spec: {}}
    update: {spec: {selectors: [{cel: {expression: 'device.driver == "sample.example.com"'}}]}}
  - object:
      apiVersion: resource.k8s.io/v1
      kind: DeviceTaintRule
      spec: {deviceSelector: {driver: sample.example.com}, taint: {key: sample, effect: NoSchedule}}
    update: {spec: {taint: {value: new}}}
  - object: {apiVersion: resource.k8s.io/v1, kind: ResourceClaim, spec: *devices}
    exceptions: [never-updated, never-deleted]
  - object: {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, spec: {spec: *devices}}
    replace: {spec: {metadata: {labels: {a: b}}}}
  - object:
      apiVersion: resource.k8s.io/v1
      kind: ResourceSlice
      spec:
        driver: sample.example.com
        allNodes: true
        pool: {name: sample, generation: 1, resourceSliceCount: 1}
        devices: [{name: one}]
    update: {spec: {devices: [{name: one}, {name: two}]}}
    replace: {spec: {pool: {name: other}}}

  # --- networking ---
  - object: {apiVersion: v1, kind: Service, spec: {selector: {app: deployment}, ports: [{name: a, port: 80}]}}
    update: {spec: {type: NodePort, ports: [{name: a, port: 80}, {name: b, port: 81}]}}
  - object: {apiVersion: v1, kind: Service, metadata: {name: sample-plain}, spec: {ports: [{port: 80}]}}
    update: {spec: {sessionAffinity: ClientIP}}
    replace: {spec: {clusterIP: None}}
  - object:
      apiVersion: v1
      kind: Service
      metadata: {name: sample-headless}
      spec: {clusterIP: None, selector: {app: statefulset}}
    update: {spec: {publishNotReadyAddresses: true}}
  - object:
      apiVersion: v1
      kind: Endpoints
      metadata: {name: sample-manual}
      subsets: [{addresses: [{ip: 192.0.2.10}], ports: [{port: 80}]}]
    update: {subsets: [{addresses: [{ip: 192.0.2.11}], ports: [{port: 80}]}]}
  - object:
      apiVersion: discovery.k8s.io/v1
      kind: EndpointSlice
      addressType: IPv4
      endpoints: [{addresses: [192.0.2.10]}]
    update: {ports: [{port: 80}]}
    replace: {addressType: IPv6, endpoints: [{addresses: ["2001:db8::1"]}]}
  - object: {apiVersion: networking.k8s.io/v1, kind: IngressClass, spec: {controller: example.com/sample}}
    update: {spec: {parameters: {kind: Sample, name: sample}}}
    replace: {spec: {controller: example.com/other}}
  - object:
      apiVersion: networking.k8s.io/v1
      kind: Ingress
      spec: {defaultBackend: {service: {name: sample, port: {number: 80}}}}
    update: {spec: {ingressClassName: sample}}
  - object: {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, spec: {podSelector: {}}}
    update: {spec: {ingress: [{ports: [{port: 80}]}]}}

  # --- scheduling ---
  - object: {apiVersion: v1, kind: Node}
    update: {spec: {unschedulable: true}}
  - object: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, value: 10}
    update: {description: new}
    replace: {value: 20}
    exceptions: [generation]
  - object: {apiVersion: node.k8s.io/v1, kind: RuntimeClass, handler: sample}
    update: {overhead: {podFixed: {cpu: 10m}}}
    replace: {handler: other}
  - object:
      apiVersion: policy/v1
      kind: PodDisruptionBudget
      spec: {minAvailable: 1, selector: {matchLabels: {app: statefulset}}}
    update: {spec: {minAvailable: null, maxUnavailable: 50%}}

  # --- workloads ---
  # The site's admission is bypassed, so a delivered Pod gets no default service account, no token volume, and no
  # imagePullSecrets from its service account. Pods that a controller creates at the site get all three.
  - object:
      apiVersion: v1
      kind: Pod
      spec: {<<: *pod, serviceAccountName: sample, automountServiceAccountToken: false}
    update: {spec: *new_image}
  - object:
      apiVersion: v1
      kind: Pod
      metadata: {name: sample-same-spec}
      spec: {<<: *pod, serviceAccountName: sample, automountServiceAccountToken: false}
  - object:
      apiVersion: v1
      kind: ReplicationController
      spec: {replicas: 1, template: {metadata: {labels: {app: controller}}, spec: *pod}}
    update: {spec: {replicas: 2}}
  - object:
      apiVersion: apps/v1
      kind: ReplicaSet
      spec: {selector: {matchLabels: {app: replicaset}}, template: {metadata: {labels: {app: replicaset}}, spec: *pod}}
    update: {spec: {replicas: 2}}
  - object:
      apiVersion: apps/v1
      kind: Deployment
      spec: {selector: {matchLabels: {app: deployment}}, template: {metadata: {labels: {app: deployment}}, spec: *pod}}
    update: {spec: {template: {spec: *new_image}}}
    replace: {spec: {selector: {matchLabels: {tier: new}}, template: {metadata: {labels: {tier: new}}}}}
  - object:
      apiVersion: apps/v1
      kind: StatefulSet
      spec:
        serviceName: sample-headless
        selector: {matchLabels: {app: statefulset}}
        template: {metadata: {labels: {app: statefulset}}, spec: *pod}
    update: {spec: {template: {spec: *new_image}}}
    replace: {spec: {podManagementPolicy: Parallel}}
  - object:
      apiVersion: apps/v1
      kind: DaemonSet
      spec: {selector: {matchLabels: {app: daemonset}}, template: {metadata: {labels: {app: daemonset}}, spec: *pod}}
    update: {spec: {template: {spec: *new_image}}}
  - object:
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: sample-same-template}
      spec: {selector: {matchLabels: {app: same}}, template: {metadata: {labels: {app: same}}, spec: *pod}}
    update: {spec: {revisionHistoryLimit: 3}}
  - object: {apiVersion: apps/v1, kind: ControllerRevision, revision: 1, data: {a: b}}
    update: {revision: 2}
    replace: {data: {a: c}}
  - object: {apiVersion: batch/v1, kind: Job, spec: {template: {spec: {<<: *pod, restartPolicy: Never}}}}
    update: {spec: {ttlSecondsAfterFinished: 86400}}
    replace: {spec: {template: {spec: *new_image}}}
  - object:
      apiVersion: batch/v1
      kind: CronJob
      spec:
        schedule: "0 0 * * *"
        suspend: true
        jobTemplate: {spec: {template: {spec: {<<: *pod, restartPolicy: Never}}}}
    update: {spec: {schedule: "0 1 * * *"}}
  - object:
      apiVersion: autoscaling/v2
      kind: HorizontalPodAutoscaler
      spec: {maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: sample}}
    update: {spec: {maxReplicas: 3}}

  # --- admission ---
  - object: {apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, webhooks: [*webhook]}
    update: {webhooks: [{<<: *webhook, timeoutSeconds: 5}]}
  - object: {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, webhooks: [*webhook]}
    update: {webhooks: [{<<: *webhook, timeoutSeconds: 5}]}
  - object:
      apiVersion: admissionregistration.k8s.io/v1
      kind: ValidatingAdmissionPolicy
      spec: {matchConstraints: {resourceRules: *no_requests}, validations: [{expression: "true"}]}
    update: {spec: {failurePolicy: Ignore}}
  - object:
      apiVersion: admissionregistration.k8s.io/v1
      kind: ValidatingAdmissionPolicyBinding
      spec: {policyName: sample, validationActions: [Warn]}
    update: {spec: {validationActions: [Audit]}}
  - object:
      apiVersion: admissionregistration.k8s.io/v1
      kind: MutatingAdmissionPolicy
      spec:
        matchConstraints: {resourceRules: *no_requests}
        reinvocationPolicy: Never
        mutations: [{patchType: JSONPatch, jsonPatch: {expression: '[JSONPatch{op: "remove", path: "/spec/a"}]'}}]
    update: {spec: {failurePolicy: Ignore}}
  - object:
      apiVersion: admissionregistration.k8s.io/v1
      kind: MutatingAdmissionPolicyBinding
      spec: {policyName: sample}
    update: {spec: {matchResources: {objectSelector: {matchLabels: {a: b}}}}}
  # The quota comes last, because a cluster rejects Pods until it has counted them for a new quota.
  - object: {apiVersion: v1, kind: ResourceQuota, spec: {hard: {pods: "50"}}}
    update: {spec: {hard: {pods: "60"}}}
