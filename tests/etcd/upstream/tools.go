// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package upstream keeps the modules of etcd's own tests in go.sum.
package upstream

import _ "go.etcd.io/etcd/tests/v3/framework"
