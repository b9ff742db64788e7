# SPDX-License-Identifier: Apache-2.0
#
# The admission policy and the roles of the fleet API server. `kedge fleet serve` applies them; do not do that yourself.
# The first line of each document is the object's path. The expressions must work with Kubernetes 1.30.
---
# /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies/kedge-roles
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kedge-roles
  labels: {kedge.dev/built-in: "true", kedge.dev/placement: none}
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: ["*"], apiVersions: ["*"], resources: ["*/*"], scope: "*", operations: [CREATE, UPDATE, DELETE]}
  matchConditions:
    - name: restricted-user-or-probe
      expression: >-
        !('system:masters' in request.userInfo.?groups.orValue([])) || request.?name.orValue('') == 'kedge:probe'
  variables:
    # kedge inserts the names of all Placements.
    - name: placements
      expression: "'@PLACEMENTS@'"
    - name: resource
      expression: request.resource.group + '/' + request.resource.resource
    - name: rights
      expression: authorizer.group('kedge.dev').resource('placements')
    # The metadata before and after the request. A creation or a deletion has only one entry.
    - name: versions
      expression: "[oldObject, object].filter(o, o != null && has(o.metadata)).map(o, o.metadata)"
    - name: home
      expression: >-
        variables.resource == '/namespaces' ? string(variables.versions[0].name) : request.?namespace.orValue('')
    - name: homeIsPlaced
      expression: variables.home != '' && variables.placements.contains(' ' + variables.home + ' ')
    # The other Placements that the object names. Compare find_placement() and plan_object() in sync/fleet.
    - name: others
      expression: >-
        variables.versions.map(m, m.?labels[?'kedge.dev/placement'].orValue('') != ''
        ? m.labels['kedge.dev/placement'] : m.?annotations[?'meta.helm.sh/release-namespace'].orValue(''))
        .filter(name, !(name in ['', 'none', variables.home]))
  validations:
    # kedge gives the roles their rules only after this has refused its dry run.
    - expression: request.?name.orValue('') != 'kedge:probe'
      message: the name kedge:probe is reserved
      reason: Forbidden

    - expression: variables.others.all(name, variables.rights.name(name).check('use').allowed())
      messageExpression: >-
        'the label kedge.dev/placement or the annotation meta.helm.sh/release-namespace assigns this object to the '
        + 'Placement ' + string(variables.others[size(variables.others) - 1]) + '. You need the verb "use" on each '
        + 'Placement that the object joins or leaves'
      reason: Forbidden
    - expression: >-
        size(variables.others) == 0 || !variables.homeIsPlaced ||
        variables.rights.name(variables.home).check('use').allowed()
      messageExpression: >-
        'this object would bypass the stages of the Placement ' + variables.home + ', on which you lack the verb "use"'
      reason: Forbidden

    # Such a hook joins the Placement of any release whose record lists its name.
    - expression: >-
        variables.homeIsPlaced || object == null || object.?metadata.?annotations[?'helm.sh/hook'].orValue('') == '' ||
        object.metadata.?labels[?'kedge.dev/placement'].orValue('') != '' || variables.rights.check('use').allowed()
      message: >-
        a Helm hook outside the namespace of a Placement needs the label kedge.dev/placement. If you have just created
        the Placement, try again in a few seconds
      reason: Forbidden

    # `helm --create-namespace` applies a Namespace with the label `name`, even if that Namespace exists.
    - expression: >-
        variables.resource != '/namespaces' || object == null ||
        variables.versions.all(m, [oldObject, object].all(o,
        m.?labels.orValue({}).all(key,
        (key in ['name', 'kubernetes.io/metadata.name'] && m.labels[key] == m.name) ||
        (o != null && o.metadata.?labels[?key] == m.labels[?key])) &&
        m.?annotations.orValue({}).all(key, key == 'kubectl.kubernetes.io/last-applied-configuration' ||
        (o != null && o.metadata.?annotations[?key] == m.annotations[?key])))) ||
        authorizer.requestResource.check('update').allowed()
      message: you need the verb "update" on a Namespace to set its labels or annotations
      reason: Forbidden

    # A user could otherwise empty a chart's Role, bind it, and wait until the next upgrade restores its rules.
    - expression: >-
        variables.resource != 'rbac.authorization.k8s.io/roles' || oldObject == null ||
        !has(oldObject.rules) || oldObject.rules == null || !oldObject.rules.exists(rule,
        rule.apiGroups.exists(group, group in ['', '*', 'rbac.authorization.k8s.io']) &&
        (rule.verbs.exists(verb, verb in ['*', 'impersonate', 'bind', 'escalate']) ||
        rule.resources.exists(name, name == '*' || name.endsWith('/token')))) ||
        authorizer.requestResource.check('escalate').allowed()
      message: this Role may allow acting as a ServiceAccount, so you need the verb "escalate" to change or delete it
      reason: Forbidden

    # This annotation delivers people, who can then change sites through their twins. Anybody may change such a binding
    # without adding a subject. Site fields refer to subjects by their position.
    - expression: >-
        object == null || object.?metadata.?annotations[?'kedge.dev/site-access'].orValue('') == '' ||
        variables.rights.name(variables.home).check('use').allowed() ||
        (oldObject != null && ['kedge.dev/site-access', 'kedge.dev/site-fields'].all(key,
        oldObject.metadata.?annotations[?key] == object.metadata.?annotations[?key]) &&
        (object.?subjects == oldObject.?subjects || (!('kedge.dev/site-fields' in object.metadata.annotations) &&
        object.?subjects.orValue([]).all(subject, subject in oldObject.?subjects.orValue([])))))
      message: >-
        the annotation kedge.dev/site-access needs the verb "use" on the Placement, and so does a new subject in a
        binding that has it
      reason: Forbidden

    - expression: >-
        variables.resource != '/services' || variables.home != 'kube-system' ||
        variables.versions[0].name != 'kedge-commands' || variables.rights.check('use').allowed()
      message: this Service carries the commands of kedge fleet
      reason: Forbidden
---
# /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings/kedge-roles
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kedge-roles
  labels: {kedge.dev/built-in: "true", kedge.dev/placement: none}
spec: {policyName: kedge-roles, validationActions: [Deny]}
---
# /apis/rbac.authorization.k8s.io/v1/clusterroles/kedge:viewer
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kedge:viewer
  labels: {kedge.dev/built-in: "true", kedge.dev/placement: none}
aggregationRule:
  clusterRoleSelectors:
    - matchLabels: {rbac.authorization.k8s.io/aggregate-to-view: "true"}
    - matchLabels: {kedge.dev/aggregate-to: viewer}
---
# /apis/rbac.authorization.k8s.io/v1/clusterroles/kedge:aggregate-to-viewer
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kedge:aggregate-to-viewer
  labels: {kedge.dev/built-in: "true", kedge.dev/placement: none, kedge.dev/aggregate-to: viewer}
rules:
  - {apiGroups: [kedge.dev], resources: [placements, placements/status, sites, upgrades], verbs: [get, list, watch]}
  - {apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], verbs: [get, list, watch]}
  - {apiGroups: [commands.kedge.dev], resources: [placements], verbs: [list]}
  - {apiGroups: [commands.kedge.dev], resources: [placements/status], verbs: [get]}
---
# /apis/rbac.authorization.k8s.io/v1/clusterroles/kedge:deployer
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kedge:deployer
  labels: {kedge.dev/built-in: "true", kedge.dev/placement: none}
aggregationRule:
  clusterRoleSelectors:
    - matchLabels: {rbac.authorization.k8s.io/aggregate-to-admin: "true"}
    - matchLabels: {kedge.dev/aggregate-to: viewer}
    - matchLabels: {kedge.dev/aggregate-to: deployer}
---
# /apis/rbac.authorization.k8s.io/v1/clusterroles/kedge:aggregate-to-deployer
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kedge:aggregate-to-deployer
  labels: {kedge.dev/built-in: "true", kedge.dev/placement: none, kedge.dev/aggregate-to: deployer}
rules:
  # The policy limits these verbs to what `helm --create-namespace` does.
  - {apiGroups: [""], resources: [namespaces], verbs: [create, patch]}
---
# /apis/rbac.authorization.k8s.io/v1/clusterroles/kedge:approver
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kedge:approver
  labels: {kedge.dev/built-in: "true", kedge.dev/placement: none}
aggregationRule:
  clusterRoleSelectors:
    - matchLabels: {rbac.authorization.k8s.io/aggregate-to-view: "true"}
    - matchLabels: {kedge.dev/aggregate-to: viewer}
    - matchLabels: {kedge.dev/aggregate-to: approver}
---
# /apis/rbac.authorization.k8s.io/v1/clusterroles/kedge:aggregate-to-approver
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kedge:aggregate-to-approver
  labels: {kedge.dev/built-in: "true", kedge.dev/placement: none, kedge.dev/aggregate-to: approver}
rules:
  # A reset ignores maintenance windows and can skip hooks, so it is not the deployer's.
  - {apiGroups: [commands.kedge.dev], resources: [placements/approve, placements/reset], verbs: [create]}
---
# /apis/rbac.authorization.k8s.io/v1/clusterroles/kedge:site-user
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kedge:site-user
  labels: {kedge.dev/built-in: "true", kedge.dev/placement: none}
rules:
  # A client that drops the path of a twin's URL reaches the fleet itself, so this role must grant nothing else.
  - {apiGroups: [twins.kedge.dev], resources: [sites/proxy], verbs: [get, create, update, patch, delete]}
