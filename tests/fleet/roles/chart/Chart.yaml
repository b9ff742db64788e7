# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: till
version: 1.0.0
