apiVersion: v2
name: meter
version: 1.0.0
description: An APIService, objects in kube-system, and a hook whose name changes with each upgrade.
