apiVersion: v2
name: storage
version: 1.0.0
description: A definition among the templates, and hooks for an upgrade, a rollback and an uninstall.
