#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Stands in for kube-apiserver, so that `kedge fleet serve` exports its metrics without Kubernetes. It never gets ready.
[ "$1" = --version ] || exec sleep 600
echo Kubernetes v1.37.0
