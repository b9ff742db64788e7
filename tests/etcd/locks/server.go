// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kedge/tests/lib/ports"
)

// server is one that this program starts, and a connection to it.
type server struct {
	words []string
	addr  string
	cmd   *exec.Cmd
	conn  *grpc.ClientConn
	kv    pb.KVClient
	lease pb.LeaseClient
}

func newServer(words []string, dir string) (*server, error) {
	addr := ports.Address()
	peer := ports.Address()
	r := strings.NewReplacer("{dir}", dir, "{url}", "http://"+addr, "{peer}", "http://"+peer)
	s := &server{addr: addr}
	for _, w := range words {
		s.words = append(s.words, r.Replace(w))
	}
	return s, s.start()
}

func (s *server) start() error {
	s.cmd = exec.Command(s.words[0], s.words[1:]...)
	s.cmd.Stderr = os.Stderr
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := s.cmd.Start(); err != nil {
		return err
	}
	conn, err := grpc.NewClient("passthrough:///"+s.addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	s.conn, s.kv, s.lease = conn, pb.NewKVClient(conn), pb.NewLeaseClient(conn)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := s.kv.Range(ctx, &pb.RangeRequest{Key: []byte("k")}, grpc.WaitForReady(true)); err != nil {
		return fmt.Errorf("%s does not answer: %w", s.words[0], err)
	}
	return nil
}

func (s *server) stop(signal syscall.Signal) {
	s.cmd.Process.Signal(signal)
	s.cmd.Wait()
	s.conn.Close()
}
