// SPDX-License-Identifier: Apache-2.0

//go:build ignore

// Package integration is a part of etcd's own framework of that name (run.sh puts this file there): the clients of a
// member talk to a kedge. The member's etcd goes on without them, for the framework asks it who leads.
package integration

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/testutil"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"
)

func (m *Member) kedgeArguments(address string) []string {
	url := "http://" + address
	arguments := []string{"--data-dir=" + filepath.Join(m.DataDir, "kedge"), "--log-level=error",
		fmt.Sprint("--quota-backend-bytes=", m.QuotaBackendBytes), fmt.Sprint("--max-txn-ops=", m.MaxTxnOps),
		fmt.Sprint("--max-request-bytes=", m.MaxRequestBytes), fmt.Sprint("--bcrypt-cost=", m.BcryptCost),
		"--auth-token=" + m.AuthToken}
	interval := m.WatchProgressNotifyInterval
	if interval == 0 {
		interval = v3rpc.GetProgressReportInterval() // which a test may have set
	}
	arguments = append(arguments, fmt.Sprint("--watch-progress-notify-interval=", interval))
	if tls := m.ClientTLSInfo; tls != nil {
		url = strings.Replace(url, "http", "https", 1)
		arguments = append(arguments, "--cert-file="+tls.CertFile, "--key-file="+tls.KeyFile)
		if tls.TrustedCAFile != "" {
			arguments = append(arguments, "--trusted-ca-file="+tls.TrustedCAFile)
		}
		if tls.ClientCertAuth {
			arguments = append(arguments, "--client-cert-auth")
		}
	}
	return append(arguments, "--listen-client-urls="+url, "--name="+m.Name, // the framework looks for these members
		"--advertise-client-urls="+m.ClientURLs.String(), "--initial-advertise-peer-urls="+m.PeerURLs.String())
}

// serve starts a kedge, which is called etcd here, on the member's data, and hands on to it what clients say to the
// member's own socket. Where none is named, the member's etcd answers by itself: the control.
func (m *Member) serve() error {
	if os.Getenv("KEDGE") == "" {
		go m.GRPCServer.Serve(m.GRPCListener)
		return nil
	}
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	address := free.Addr().String()
	free.Close()
	kedge := exec.Command(os.Getenv("KEDGE"), m.kedgeArguments(address)...)
	kedge.Stdout, kedge.Stderr = os.Stderr, os.Stderr
	kedge.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := kedge.Start(); err != nil {
		return err
	}
	listener := m.GRPCListener
	m.ServerClosers = append(m.ServerClosers, func() {
		listener.Close()
		kedge.Process.Signal(syscall.SIGTERM)
		kedge.Wait()
	})
	for range 600 {
		ready, err := net.Dial("tcp", address)
		if err == nil {
			ready.Close()
			go relay(listener, address)
			return nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	return fmt.Errorf("no kedge at %s", address)
}

func relay(listener net.Listener, address string) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", address)
		if err != nil {
			client.Close()
			continue
		}
		for _, way := range [][2]net.Conn{{client, server}, {server, client}} {
			go func() {
				io.Copy(way[0], way[1])
				way[0].Close()
			}()
		}
	}
}

// addOwnBridge lets a test drop the connections of one name, while the clients of the other names keep theirs.
func (m *Member) addOwnBridge(number int) error {
	first, ok := m.GRPCBridge.(*bridge)
	if !ok {
		return nil
	}
	shared, address := first.l.Addr(), "127.0.0.1:0"
	if shared.Network() == "unix" {
		address = fmt.Sprint(shared.String(), number)
	}
	listener, err := net.Listen(shared.Network(), address)
	if err != nil {
		return err
	}
	m.GRPCURL = m.clientScheme() + "://" + listener.Addr().String()
	m.GRPCBridge = newBridge(first.dialer, listener)
	return nil
}

// addNames: a cluster that is to have several members gets more names, with clients of their own, for the one it has.
func (c *Cluster) addNames(t testutil.TB) {
	for len(c.Members) < c.Cfg.Size {
		other := *c.Members[0]
		if err := other.addOwnBridge(len(c.Members)); err != nil {
			t.Fatal(err)
		}
		client, err := NewClientV3(&other)
		if err != nil {
			t.Fatal(err)
		}
		other.Client = client
		c.Members = append(c.Members, &other)
	}
}

func (c *Cluster) dropNames() {
	for _, other := range c.Members[1:] {
		if other.Client != nil {
			other.Client.Close()
		}
		if other.GRPCBridge != nil {
			other.GRPCBridge.Close()
		}
	}
	c.Members = c.Members[:1]
}
