// SPDX-License-Identifier: Apache-2.0

//go:build no_cri_dockerd

// CoreDNS with the plugins that tests/shop uses. It shares the module of k3s, so that the Kubernetes client is
// compiled only once.
package main

import (
	"github.com/coredns/coredns/coremain"

	_ "github.com/coredns/coredns/plugin/cache"
	_ "github.com/coredns/coredns/plugin/errors"
	_ "github.com/coredns/coredns/plugin/kubernetes"
	_ "github.com/coredns/coredns/plugin/ready"
)

func main() { coremain.Run() }
