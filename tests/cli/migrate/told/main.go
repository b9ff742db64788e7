// SPDX-License-Identifier: Apache-2.0

// told ENDPOINT prints all that a store tells of its history: what is there at each revision since the
// compaction, HashKV, the errors outside of it, each event, and the leases. Two stores that hold the same print
// the same.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

const messageMax = 1 << 30

var all = []byte{0} // from the first key, to the last

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: told HOST:PORT")
		os.Exit(2)
	}
	if err := tell(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "told:", err)
		os.Exit(1)
	}
}

func tell(endpoint string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	conn, err := grpc.NewClient(endpoint, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(messageMax)))
	if err != nil {
		return err
	}
	defer conn.Close()
	hash, err := pb.NewMaintenanceClient(conn).HashKV(ctx, &pb.HashKVRequest{})
	if err != nil {
		return err
	}
	head, first := hash.Header.Revision, max(hash.CompactRevision, 1)
	fmt.Printf("revision %d, compacted %d\n", head, hash.CompactRevision)
	if err := tellStates(ctx, conn, first, head); err != nil {
		return err
	}
	if err := tellEvents(ctx, conn, first, head, false); err != nil {
		return err
	}
	if err := tellEvents(ctx, conn, first+1, head, true); err != nil {
		return err
	}
	return tellLeases(ctx, conn)
}

// tellStates says what is there at each revision, and how the ones beyond are refused.
func tellStates(ctx context.Context, conn *grpc.ClientConn, first, head int64) error {
	kv, maintenance := pb.NewKVClient(conn), pb.NewMaintenanceClient(conn)
	for revision := first - 1; revision <= head+1; revision++ {
		if revision == 0 {
			continue // means the newest
		}
		list, err := kv.Range(ctx, &pb.RangeRequest{Key: all, RangeEnd: all, Revision: revision})
		if err != nil {
			fmt.Printf("%d: %v\n", revision, err)
			continue
		}
		hash, err := maintenance.HashKV(ctx, &pb.HashKVRequest{Revision: revision})
		if err != nil {
			return err
		}
		sum := sha256.New()
		for _, one := range list.Kvs {
			fmt.Fprintf(sum, "%q", encoded(one))
		}
		fmt.Printf("%d: %d keys %x, HashKV %08x\n", revision, list.Count, sum.Sum(nil)[:8], hash.Hash)
	}
	return nil
}

func encoded(one *mvccpb.KeyValue) []byte {
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(one)
	if err != nil {
		panic(err)
	}
	return data
}

func tellEvents(ctx context.Context, conn *grpc.ClientConn, first, head int64, previous bool) error {
	if first > head {
		return nil
	}
	stream, err := pb.NewWatchClient(conn).Watch(ctx)
	if err != nil {
		return err
	}
	err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
		Key: all, RangeEnd: all, StartRevision: first, PrevKv: previous}}})
	if err != nil {
		return err
	}
	// The last event is that of the newest revision.
	for {
		answer, err := stream.Recv()
		if err != nil {
			return err
		}
		if answer.Canceled {
			return errors.New(answer.CancelReason)
		}
		for _, event := range answer.Events {
			fmt.Printf("%v %q %d %x before %x\n", event.Type, event.Kv.Key, event.Kv.ModRevision,
				sha256.Sum256(encoded(event.Kv)), sha256.Sum256(encoded(event.PrevKv)))
			if event.Kv.ModRevision >= head {
				return nil
			}
		}
	}
}

func tellLeases(ctx context.Context, conn *grpc.ClientConn) error {
	client := pb.NewLeaseClient(conn)
	list, err := client.LeaseLeases(ctx, &pb.LeaseLeasesRequest{})
	if err != nil {
		return err
	}
	ids := make([]int64, 0, len(list.Leases))
	for _, lease := range list.Leases {
		ids = append(ids, lease.ID)
	}
	slices.Sort(ids)
	for _, id := range ids {
		lease, err := client.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id, Keys: true})
		if err != nil {
			return err
		}
		slices.SortFunc(lease.Keys, slices.Compare[[]byte])
		fmt.Printf("lease %x: %d s %q\n", id, lease.GrantedTTL, lease.Keys)
	}
	return nil
}
