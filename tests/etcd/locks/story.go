// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"google.golang.org/grpc"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

func (t *story) locks() {
	say("--- one holder, five who wait, one of them goes away")
	t.grant(1, 2, 3, 4, 5, 6)
	t.lock("1", "a", 1).answer()
	t.lock("1 again", "a", 1).answer()
	var waiting []*asked
	for id := int64(2); id <= 6; id++ {
		waiting = append(waiting, t.lock(fmt.Sprint(id), "a", id))
		t.until("a/", id)
	}
	waiting[2].waits()
	waiting[2].cancel()
	t.until("a/", 5)
	waiting[2].answer()
	for i, key := range []string{"a/1", "a/2", "a/3", "", "a/5"} {
		if key == "" {
			continue
		}
		t.unlock(key)
		if i == 2 {
			i++ // who went away
		}
		waiting[min(i, 4)].answer()
	}
	t.unlock("a/6")
	t.keys()
}

func (t *story) badLocks() {
	say("--- odd requests for locks")
	t.lock("of no name", "", 1).answer()
	t.unlock("/1")
	t.lock("with a lease that is not there", "a", 99).answer()
	t.lock("with a negative lease", "a", -5).answer()
	t.unlock("")
	t.unlock("nothing")
	_, err := t.kv.Put(context.Background(), &pb.PutRequest{Key: []byte("foreign"), Value: []byte("v")})
	must(err)
	t.unlock("foreign")
	none := t.lock("without a lease", "own", 0)
	t.until("own/", 1)
	said := <-none.done
	r, err := t.kv.Range(context.Background(), &pb.RangeRequest{Key: []byte("own/"), RangeEnd: []byte("own0")})
	must(err)
	kv := r.Kvs[0]
	ttl, err := t.lease.LeaseTimeToLive(context.Background(), &pb.LeaseTimeToLiveRequest{ID: kv.Lease})
	must(err)
	say("lock without a lease: named by it %v, for %d s",
		string(kv.Key) == fmt.Sprintf("own/%x", kv.Lease) && len(said) > 0, ttl.GrantedTTL)
	t.revoke(kv.Lease)
	t.lock("of a name with a slash", "a/b/", 1).answer()
	t.unlock("a/b//1")
	t.ask("malformed", "/v3lockpb.Lock/Lock", message{0xff}).answer()
	t.keys()
}

func (t *story) endedLeases() {
	say("--- leases that end")
	t.grant(11, 12, 13, 14)
	t.lock("11", "e", 11).answer()
	second := t.lock("12", "e", 12)
	t.until("e/", 2)
	third := t.lock("13", "e", 13)
	t.until("e/", 3)
	t.revoke(12) // while it waits
	t.until("e/", 2)
	second.waits()
	t.revoke(11) // while it holds
	second.answer()
	third.answer()
	fourth := t.lock("14", "e", 14)
	t.until("e/", 2)
	t.unlock("e/e") // somebody takes its place away
	t.unlock("e/d")
	fourth.answer()
	t.keys()
}

func leaderKey(name, key string, revision, lease int64) string {
	return string(message(nil).bytes(1, name).bytes(2, key).int(3, revision).int(4, lease))
}

func (t *story) proclaim(leader, value string) {
	t.ask("proclaim "+value, "/v3electionpb.Election/Proclaim", message(nil).bytes(1, leader).bytes(2, value)).answer()
}

func (t *story) resign(leader string) {
	t.ask("resign", "/v3electionpb.Election/Resign", message(nil).bytes(1, leader)).answer()
}

func (t *story) leader(name string) {
	t.ask("leader of "+name, "/v3electionpb.Election/Leader", message(nil).bytes(1, name)).answer()
}

func (t *story) created(key string) int64 {
	r, err := t.kv.Range(context.Background(), &pb.RangeRequest{Key: []byte(key)})
	must(err)
	if len(r.Kvs) == 0 {
		return 0
	}
	return r.Kvs[0].CreateRevision
}

func (t *story) elections() {
	say("--- elections")
	t.grant(21, 22, 23, 24)
	t.leader("el")
	t.campaign("21", "el", 21, "one").answer()
	second := t.campaign("22", "el", 22, "two")
	t.until("el/", 2)
	third := t.campaign("23", "el", 23, "three")
	t.until("el/", 3)
	t.leader("el")
	t.campaign("21 with another value", "el", 21, "uno").answer()
	t.campaign("21 with the same value", "el", 21, "uno").answer()
	first := leaderKey("el", "el/15", t.created("el/15"), 21)
	t.proclaim(first, "eins")
	t.leader("el")
	t.resign(first)
	second.answer()
	t.leader("el")
	t.resign(first)
	t.proclaim(first, "late")
	third.waits()
	fourth := t.campaign("24", "el", 24, "four")
	t.until("el/", 3)
	third.cancel()
	t.until("el/", 2)
	t.revoke(24) // while it waits: nobody tells it
	t.until("el/", 1)
	fourth.waits()
	t.revoke(22)
	fourth.answer()
	t.leader("el")
	t.keys()
}

func (t *story) badElections() {
	say("--- odd requests for elections")
	t.ask("proclaim nothing", "/v3electionpb.Election/Proclaim", nil).answer()
	t.ask("resign nothing", "/v3electionpb.Election/Resign", nil).answer()
	t.proclaim("", "empty")
	t.resign("")
	t.proclaim(leaderKey("el", "el/none", 5, 21), "none")
	t.proclaim(leaderKey("el", "el/none", 0, 21), "made")
	t.proclaim(leaderKey("el", "el/none", t.created("el/none"), 99), "lease that is not there")
	t.resign(leaderKey("el", "el/none", t.created("el/none"), 99))
	t.campaign("99", "el", 99, "lease that is not there").answer()
	t.campaign("of no name", "", 21, "").answer()
	t.leader("")
	t.resign(leaderKey("", "/15", t.created("/15"), 21))
	t.keys()
}

type observer struct {
	stream grpc.ClientStream
	cancel context.CancelFunc
}

func (t *story) observer(name string) *observer {
	ctx, cancel := context.WithCancel(context.Background())
	stream, err := t.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, "/v3electionpb.Election/Observe", grpc.ForceCodec(codec{}))
	must(err)
	request := message(nil).bytes(1, name)
	must(stream.SendMsg(&request))
	must(stream.CloseSend())
	return &observer{stream, cancel}
}

func (o *observer) hears() {
	var answer message
	said := make(chan string, 1)
	go func() {
		if err := o.stream.RecvMsg(&answer); err != nil {
			said <- failure(err)
			return
		}
		said <- answer.header() + ";" + answer.inner()
	}()
	select {
	case s := <-said:
		say("observer hears %s", s)
	case <-time.After(patience):
		say("observer hears nothing")
	}
}

func (t *story) observe() {
	say("--- an observer over three leaders")
	t.grant(31, 32, 33)
	o := t.observer("ob")
	time.Sleep(300 * time.Millisecond) // it is there before there is a leader
	t.campaign("31", "ob", 31, "one").answer()
	o.hears()
	second := t.campaign("32", "ob", 32, "two")
	t.until("ob/", 2)
	third := t.campaign("33", "ob", 33, "three")
	t.until("ob/", 3)
	first := leaderKey("ob", "ob/1f", t.created("ob/1f"), 31)
	t.proclaim(first, "eins")
	o.hears()
	late := t.observer("ob")
	late.hears()
	t.resign(first)
	second.answer()
	o.hears()
	late.hears()
	t.revoke(32)
	third.answer()
	o.hears()
	late.hears()
	o.cancel()
	o.hears()
	t.keys()
}

func (t *story) restart() {
	say("--- the server is killed and comes back")
	t.grant(41, 42)
	t.lock("41", "r", 41).answer()
	waiting := t.lock("42", "r", 42)
	t.until("r/", 2)
	t.stop(syscall.SIGKILL)
	<-waiting.done
	must(t.start())
	t.until("r/", 2)
	again := t.lock("42 again", "r", 42)
	t.lock("41 again", "r", 41).answer()
	again.waits()
	t.unlock("r/29")
	again.answer()
	t.keys()
}

func (t *story) stopped() {
	say("--- the server is stopped and comes back")
	t.grant(51, 52)
	t.lock("51", "s", 51).answer()
	waiting := t.lock("52", "s", 52)
	t.until("s/", 2)
	t.stop(syscall.SIGTERM)
	waiting.answer()
	must(t.start())
	t.keys()
}
