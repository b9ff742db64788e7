# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: kedge-hub
description: A kedge hub with the fleet API server and API servers for twins
type: application
version: 0.7.0
appVersion: 0.7.0
