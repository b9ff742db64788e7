# SPDX-License-Identifier: Apache-2.0
version: 1
image: none.invalid/till:1
workloads: true
job: false
