apiVersion: v2
name: router
version: 1.0.0
description: Definitions in crds/ and in a subchart, their custom resources, and a load balancer.
