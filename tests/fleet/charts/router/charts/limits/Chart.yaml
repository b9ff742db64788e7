apiVersion: v2
name: limits
version: 1.0.0
description: A subchart that has only a definition.
