# SPDX-License-Identifier: Apache-2.0
tag: 1
greeting: hello
checksum: false      # restart the pods when the ConfigMap changes
unschedulable: false # a bad release
hook: false
