// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	keepAliveMethod = "/etcdserverpb.Lease/LeaseKeepAlive"
	// againFirstID is the lease of the first client; no step of a program uses such a one.
	againFirstID = 900000
	// againApart lies between the ends of two leases, so that they do not end together.
	againApart = 70 * time.Millisecond
)

// again lets n clients of each server lose their lease and register anew as soon as the server says that it has
// ended. A client that is told so finds its key gone: one that is refused would stay away until it tries again.
// Half of them hear it from LeaseTimeToLive, half from the answer to a renewal that comes too late.
func (s *session) again(n int) error {
	if err := s.prepare(); err != nil {
		return err
	}
	defer func() {
		for _, x := range s.sides {
			x.stop(9)
		}
	}()
	var refused [2]int
	var mu sync.Mutex
	errs := make(chan error, 2*n)
	for _, x := range s.sides {
		for i := range n {
			go func() {
				time.Sleep(time.Duration(i) * againApart)
				ok, err := x.registerAgain(int64(againFirstID+i), i%2 == 0)
				if err == nil && !ok {
					mu.Lock()
					refused[x.index]++
					mu.Unlock()
				}
				errs <- err
			}()
		}
	}
	var first error
	for range 2 * n {
		first = firstError(first, <-errs)
	}
	if first != nil {
		return first
	}
	fmt.Printf("of %d clients that lost their lease A refused %d, B %d\n", n, refused[0], refused[1])
	if refused[0]+refused[1] > 0 {
		s.found["registered again"] = []*difference{{}}
	}
	return nil
}

// registerAgain says whether the key of an ended lease was free as soon as the lease was said to have ended.
func (s *side) registerAgain(id int64, byRenewal bool) (bool, error) {
	key := fmt.Appendf(nil, "again/%d", id)
	absent := &pb.Compare{Key: key, Target: pb.Compare_CREATE, TargetUnion: &pb.Compare_CreateRevision{}}
	put := func(lease int64) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Lease: lease}}}
	}
	answer := new(pb.TxnResponse)
	if err := s.ask("/etcdserverpb.Lease/LeaseGrant", &pb.LeaseGrantRequest{ID: id, TTL: minTTL}, new(pb.LeaseGrantResponse), callTimeout); err != nil {
		return false, err
	}
	granted := time.Now()
	if err := s.ask("/etcdserverpb.KV/Txn", &pb.TxnRequest{Compare: []*pb.Compare{absent}, Success: []*pb.RequestOp{put(id)}}, answer, callTimeout); err != nil {
		return false, err
	}
	time.Sleep(time.Until(granted.Add(minTTL * time.Second)))
	if err := s.awaitEnd(id, byRenewal); err != nil {
		return false, err
	}
	err := s.ask("/etcdserverpb.KV/Txn", &pb.TxnRequest{Compare: []*pb.Compare{absent}, Success: []*pb.RequestOp{put(0)}}, answer, callTimeout)
	return answer.Succeeded, err
}

// awaitEnd returns when the server says that the lease, whose time is over, has ended.
func (s *side) awaitEnd(id int64, byRenewal bool) error {
	if byRenewal {
		raw, _ := proto.Marshal(&pb.LeaseKeepAliveRequest{ID: id})
		resp := new(pb.LeaseKeepAliveResponse)
		a := s.exchange(&op{Kind: opKeepAlive, Method: keepAliveMethod}, [][]byte{raw}, 0)
		if len(a.msgs) != 1 || proto.Unmarshal(a.msgs[0], resp) != nil || resp.TTL != 0 {
			return fmt.Errorf("server %s answers a renewal that comes too late with %v %q, %d messages, TTL %d", s.name, a.code, a.text, len(a.msgs), resp.TTL)
		}
		return nil
	}
	for {
		resp := new(pb.LeaseTimeToLiveResponse)
		if err := s.ask("/etcdserverpb.Lease/LeaseTimeToLive", &pb.LeaseTimeToLiveRequest{ID: id}, resp, callTimeout); err != nil {
			return err
		}
		if resp.TTL < 0 {
			return nil
		}
		time.Sleep(time.Millisecond)
	}
}
