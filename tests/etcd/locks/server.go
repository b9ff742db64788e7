// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kedge/tests/lib/launch"
)

// server is one that this program starts, and a connection to it.
type server struct {
	*launch.Server
	conn  *grpc.ClientConn
	kv    pb.KVClient
	lease pb.LeaseClient
}

func (s *server) start() error {
	s.Start()
	conn, err := grpc.NewClient("passthrough:///"+s.Address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	s.conn, s.kv, s.lease = conn, pb.NewKVClient(conn), pb.NewLeaseClient(conn)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := s.kv.Range(ctx, &pb.RangeRequest{Key: []byte("k")}, grpc.WaitForReady(true)); err != nil {
		return fmt.Errorf("%s does not answer: %w", s.Address, err)
	}
	return nil
}

func (s *server) stop(signal syscall.Signal) {
	s.Stop(signal)
	s.conn.Close()
}
