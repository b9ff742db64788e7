// SPDX-License-Identifier: Apache-2.0

// locks takes a server through one story of locks and elections and prints what it answers.
// Two servers that answer alike print the same.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kedge/tests/lib/launch"
)

const patience = 30 * time.Second // then something hangs

type story struct {
	*server
}

// asked is a call that may wait.
type asked struct {
	name   string
	done   chan string
	cancel context.CancelFunc
}

func say(format string, words ...any) { fmt.Printf(format+"\n", words...) }

var must = launch.Must

func failure(err error) string {
	s := status.Convert(err)
	if s.Code() == codes.Unavailable {
		return "Unavailable" // the text is the client's, about how the connection ended
	}
	// protobuf chooses between these two spaces by a hash of the etcd program.
	return fmt.Sprintf("%v %q", s.Code(), strings.ReplaceAll(s.Message(), "proto:\u00a0", "proto: "))
}

func (t *story) ask(name, method string, request message) *asked {
	ctx, cancel := context.WithCancel(context.Background())
	a := &asked{name, make(chan string, 1), cancel}
	go func() {
		var answer message
		err := t.conn.Invoke(ctx, method, &request, &answer, grpc.ForceCodec(codec{}))
		if err != nil {
			a.done <- failure(err)
			return
		}
		key, _ := answer.field(2)
		if strings.Contains(method, "Election") {
			key = answer.inner()
		}
		a.done <- fmt.Sprintf("%s; %q", answer.header(), key)
	}()
	return a
}

func (a *asked) answer() {
	select {
	case said := <-a.done:
		say("%s: %s", a.name, said)
	case <-time.After(patience):
		say("%s: no answer", a.name)
	}
	a.cancel()
}

func (a *asked) waits() {
	select {
	case said := <-a.done:
		say("%s: does not wait: %s", a.name, said)
	default:
		say("%s: waits", a.name)
	}
}

func (t *story) lock(who string, name string, lease int64) *asked {
	return t.ask("lock "+who, "/v3lockpb.Lock/Lock", message(nil).bytes(1, name).int(2, lease))
}

func (t *story) unlock(key string) {
	t.ask(fmt.Sprintf("unlock %q", key), "/v3lockpb.Lock/Unlock", message(nil).bytes(1, key)).answer()
}

func (t *story) campaign(who, name string, lease int64, value string) *asked {
	return t.ask("campaign "+who, "/v3electionpb.Election/Campaign", message(nil).bytes(1, name).int(2, lease).bytes(3, value))
}

func (t *story) grant(ids ...int64) {
	for _, id := range ids {
		_, err := t.lease.LeaseGrant(context.Background(), &pb.LeaseGrantRequest{ID: id, TTL: 600})
		must(err)
	}
}

func (t *story) revoke(id int64) {
	_, err := t.lease.LeaseRevoke(context.Background(), &pb.LeaseRevokeRequest{ID: id})
	must(err)
}

func (t *story) count(prefix string) int64 {
	end := prefix[:len(prefix)-1] + string(prefix[len(prefix)-1]+1)
	r, err := t.kv.Range(context.Background(), &pb.RangeRequest{Key: []byte(prefix), RangeEnd: []byte(end), CountOnly: true})
	must(err)
	return r.Count
}

// until waits for that many keys.
func (t *story) until(prefix string, count int64) {
	for end := time.Now().Add(patience); t.count(prefix) != count; time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			say("%s: %d keys instead of %d", prefix, t.count(prefix), count)
			return
		}
	}
	say("%s: %d keys", prefix, count)
}

func (t *story) keys() {
	r, err := t.kv.Range(context.Background(), &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
	must(err)
	say("revision %d", r.Header.Revision)
	for _, kv := range r.Kvs {
		say("  %q=%q lease %d create %d mod %d", kv.Key, kv.Value, kv.Lease, kv.CreateRevision, kv.ModRevision)
	}
}

func main() {
	dir, err := os.MkdirTemp("", "kedge-locks-")
	must(err)
	defer os.RemoveAll(dir)
	s := &server{Server: launch.New(dir+"/data", os.Args[1:]...)}
	must(s.start())
	t := &story{s}
	t.locks()
	t.badLocks()
	t.endedLeases()
	t.elections()
	t.badElections()
	t.observe()
	t.restart()
	t.stopped()
	s.stop(syscall.SIGTERM)
}
