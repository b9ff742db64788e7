# SPDX-License-Identifier: Apache-2.0
# The account with which a site's kedge calls its own API server for kubectl logs, exec, attach and port-forward from
# the hub. Apply this file at the site, not in its twin. The Secret never replicates.
#
# The options pod-access and pod-access-namespaces in the site's kedge.yaml decide what the hub may do. A narrower role
# is no substitute for them, because the hub can change roles through sync.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: kedge-pod-access
  namespace: kube-system
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kedge-pod-access
rules:
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods/exec, pods/attach, pods/portforward]
    verbs: [get, create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kedge-pod-access
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: kedge-pod-access
subjects:
  - kind: ServiceAccount
    name: kedge-pod-access
    namespace: kube-system
---
apiVersion: v1
kind: Secret
metadata:
  name: kedge-pod-access
  namespace: kube-system
  annotations:
    kubernetes.io/service-account.name: kedge-pod-access
type: kubernetes.io/service-account-token
