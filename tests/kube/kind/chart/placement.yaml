apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: probe, namespace: shop}
---
apiVersion: kedge.dev/v1alpha1
kind: Placement
metadata: {name: shop}
spec:
  siteSelector: {matchLabels: {type: shop}}
