// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"math"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	callTimeout = 5 * time.Second
	pageKeys    = 1000
)

// client is one connection to one side; it comes back by itself when the server does.
type client struct {
	side side
	kv   pb.KVClient
	conn *grpc.ClientConn
}

func dial(s side) (*client, error) {
	wait := backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1, MaxDelay: 100 * time.Millisecond}
	conn, err := grpc.NewClient("passthrough:///"+s.endpoint,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDisableRetry(), grpc.WithDisableServiceConfig(),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: wait, MinConnectTimeout: callTimeout}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))
	if err != nil {
		return nil, err
	}
	return &client{s, pb.NewKVClient(conn), conn}, nil
}

func (c *client) get(ctx context.Context, key string) (value []byte, rev int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resp, err := c.kv.Range(ctx, &pb.RangeRequest{Key: []byte(c.side.prefix + key)})
	if err != nil || len(resp.Kvs) == 0 {
		return nil, 0, err
	}
	return resp.Kvs[0].Value, resp.Kvs[0].ModRevision, nil
}

// cas puts, or deletes for a nil value, when the key is still at rev. done is false when it was not.
func (c *client) cas(ctx context.Context, key string, rev int64, value []byte) (done bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	name := []byte(c.side.prefix + key)
	op := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: name, Value: value}}}
	if value == nil {
		op = &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{
			RequestDeleteRange: &pb.DeleteRangeRequest{Key: name}}}
	}
	resp, err := c.kv.Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: name, Target: pb.Compare_MOD, Result: pb.Compare_EQUAL,
			TargetUnion: &pb.Compare_ModRevision{ModRevision: rev}}},
		Success: []*pb.RequestOp{op},
	})
	if err != nil {
		return false, err
	}
	return resp.Succeeded, nil
}

// dump reads all keys below the registry of the load, in the site's names, at one revision.
func (c *client) dump() (map[string]string, error) {
	all := map[string]string{}
	from, end := c.side.prefix+registry, c.side.prefix+registry[:len(registry)-1]+"0"
	for rev := int64(0); ; {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		resp, err := c.kv.Range(ctx, &pb.RangeRequest{Key: []byte(from), RangeEnd: []byte(end),
			Limit: pageKeys, Revision: rev})
		cancel()
		if err != nil {
			return nil, err
		}
		for _, kv := range resp.Kvs {
			all[string(kv.Key[len(c.side.prefix):])] = string(kv.Value)
			from = string(kv.Key) + "\x00"
		}
		if rev = resp.Header.Revision; !resp.More {
			return all, nil
		}
	}
}
