apiVersion: v2
name: webhook
version: 1.0.0
description: A webhook whose certificate comes from hooks that have a ClusterRole and a TTL of zero.
