# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: app
version: 1.0.0
