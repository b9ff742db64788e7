// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func grantRequest(id, ttl int64) *pb.LeaseGrantRequest {
	return &pb.LeaseGrantRequest{ID: id, TTL: ttl}
}

// load are clients that write numbers, each its own key, and remember what was acknowledged.
type load struct {
	prefix  string
	stop    atomic.Bool
	writers sync.WaitGroup
	mu      sync.Mutex
	acked   map[string]int
	tried   map[string]int
	errs    []error
}

func newLoad(prefix string, clients ...*clientv3.Client) *load {
	l := &load{prefix: prefix, acked: map[string]int{}, tried: map[string]int{}}
	for i, c := range clients {
		l.writers.Add(1)
		go l.write(fmt.Sprint(prefix, i), c)
	}
	return l
}

func (l *load) write(key string, c *clientv3.Client) {
	defer l.writers.Done()
	for n := 1; !l.stop.Load(); n++ {
		l.mu.Lock()
		l.tried[key] = n
		l.mu.Unlock()
		_, err := c.Put(within(patience), key, fmt.Sprint(n))
		l.mu.Lock()
		if err == nil {
			l.acked[key] = n
		} else {
			l.errs = append(l.errs, fmt.Errorf("%s = %d: %w", key, n, err))
		}
		l.mu.Unlock()
	}
}

// end stops the load; what was acknowledged must be there, or what was tried after it.
func (l *load) end(c *clientv3.Client) error {
	l.stop.Store(true)
	l.writers.Wait()
	for key, acked := range l.acked {
		got, err := c.Get(within(patience), key)
		if err != nil {
			return err
		}
		if len(got.Kvs) == 0 {
			return fmt.Errorf("%s is lost, of which %d was acknowledged", key, acked)
		}
		if n, _ := strconv.Atoi(string(got.Kvs[0].Value)); n < acked || n > l.tried[key] {
			return fmt.Errorf("%s is %d, and %d was acknowledged; errors: %v; its versions: %s", key, n, acked, l.errs, versions(c, got))
		}
	}
	return nil
}

// versions are the last values that the key had.
func versions(c *clientv3.Client, got *clientv3.GetResponse) (text string) {
	for rev := got.Kvs[0].ModRevision; rev > 0 && len(text) < 300; {
		old, err := c.Get(within(patience), string(got.Kvs[0].Key), clientv3.WithRev(rev))
		if err != nil || len(old.Kvs) == 0 {
			return text
		}
		text += fmt.Sprintf(" %s at %d", old.Kvs[0].Value, old.Kvs[0].ModRevision)
		rev = old.Kvs[0].ModRevision - 1
	}
	return text
}

// kept is a key that lives as long as its client renews the lease.
type kept struct {
	c     *clientv3.Client
	key   string
	lease clientv3.LeaseID
	alive <-chan *clientv3.LeaseKeepAliveResponse
}

func keep(b *box, ttl int64) *kept {
	k := &kept{c: b.client(), key: "kept/" + b.name}
	lease, err := k.c.Grant(within(patience), ttl)
	check(err)
	_, err = k.c.Put(within(patience), k.key, b.name, clientv3.WithLease(lease.ID))
	check(err)
	k.lease = lease.ID
	k.alive, err = k.c.KeepAlive(context.Background(), lease.ID)
	check(err)
	return k
}

// check reads what came until now, and then waits for one more renewal.
func (k *kept) check() error {
	for len(k.alive) > 0 {
		<-k.alive
	}
	select {
	case r := <-k.alive:
		if r == nil {
			return fmt.Errorf("the lease of %s has ended", k.key)
		}
	case <-time.After(patience):
		return fmt.Errorf("%s is renewed no longer", k.key)
	}
	got, err := k.c.Get(within(patience), k.key)
	if err != nil {
		return err
	}
	if len(got.Kvs) == 0 {
		return fmt.Errorf("%s is gone, though its client is there", k.key)
	}
	_, err = k.c.Revoke(within(patience), k.lease)
	return err
}

func (p *pair) clientsOfBoth(count int) (clients []*clientv3.Client) {
	for i := range count {
		clients = append(clients, p.boxes[i%2].client())
	}
	return clients
}

func changeOfLeader(p *pair) error {
	leader, follower := p.settled()
	l := newLoad("turned/", p.clientsOfBoth(6)...)
	kepts := []*kept{keep(leader, 6), keep(follower, 6)}
	from := leader.revision() + 1
	stories := []*story{tell(leader.client(), "turned/", from), tell(follower.client(), "turned/", from)}
	for i := range 4 {
		was, _ := p.settled()
		if now, _ := p.lead((p.index(was) + 1) % 2); now == was {
			return fmt.Errorf("change %d: %s still leads", i, was.name)
		}
		time.Sleep(500 * time.Millisecond)
	}
	if err := l.end(leader.client()); err != nil {
		return err
	}
	if len(l.errs) > 0 {
		return fmt.Errorf("%d writes failed, the first with: %w", len(l.errs), l.errs[0])
	}
	for _, k := range kepts {
		if err := k.check(); err != nil {
			return err
		}
	}
	_, err := follower.client().Put(within(patience), "turned/end", "")
	check(err)
	return compareStories(stories)
}

func (p *pair) index(b *box) int {
	if p.boxes[0] == b {
		return 0
	}
	return 1
}

// mayBeDone says whether that is what etcd tells where nobody knows whether a write was done.
func mayBeDone(err error) bool {
	return errors.Is(err, rpctypes.ErrTimeout)
}

func deathOfLeader(p *pair) error {
	dead, left := p.lead(1)
	k := keep(left, 10)
	l := newLoad("dead/", left.client(), left.client(), left.client(), left.client())
	from := left.revision() + 1
	s := tell(left.client(), "dead/", from)
	time.Sleep(500 * time.Millisecond)
	dead.kill()
	c := left.client()
	_, err := c.Put(within(patience), "dead/after", "x")
	check(err)
	time.Sleep(500 * time.Millisecond)
	if err := l.end(c); err != nil {
		return err
	}
	for _, err := range l.errs {
		if !mayBeDone(err) {
			return fmt.Errorf("a write failed with: %w", err)
		}
	}
	if err := k.check(); err != nil {
		return err
	}
	dead.Start()
	p.settled()
	_, err = dead.client().Put(within(patience), "dead/end", "")
	check(err)
	return compareStories([]*story{s, tell(dead.client(), "dead/", from)})
}

// silence kills the first box, without which the second may not go on, and waits until that knows.
func (p *pair) silence() (dead, left *box) {
	dead, left = p.lead(0)
	dead.kill()
	for end := time.Now().Add(patience); left.role() != "waits"; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			die("%s does not wait, but %s", left.name, left.role())
		}
	}
	return dead, left
}

func shortSilence(p *pair) error {
	dead, left := p.silence()
	c := left.client()
	errs := make(chan error, 4)
	began := time.Now()
	ask := func(name string, fn func() error) {
		if err := fn(); err != nil {
			err = fmt.Errorf("%s, after %v: %w", name, time.Since(began), err)
			errs <- err
			return
		}
		errs <- nil
	}
	go ask("put", func() error { _, err := c.Put(within(patience), "short", "1"); return err })
	go ask("get", func() error { _, err := c.Get(within(patience), "short"); return err })
	go ask("txn", func() error {
		_, err := c.Txn(within(patience)).Then(clientv3.OpPut("shorter", "1")).Commit()
		return err
	})
	go ask("grant", func() error { _, err := c.Grant(within(patience), 60); return err })
	time.Sleep(3 * time.Second)
	dead.Start()
	return firstOf(errs, 4)
}

func longSilence(p *pair) error {
	p.settled()
	required := p.boxes[1].client().Watch(clientv3.WithRequireLeader(context.Background()), "long")
	patient := p.boxes[1].client().Watch(context.Background(), "long")
	dead, left := p.silence()
	c := left.client()
	began := time.Now()
	_, err := c.Put(within(patience), "long", "1")
	if !errors.Is(err, rpctypes.ErrTimeout) {
		return fmt.Errorf("a put was answered with %v after %v", err, time.Since(began))
	}
	if took := time.Since(began); took < 5*time.Second {
		return fmt.Errorf("a put had to wait for %v alone", took)
	}
	if _, err = c.Get(within(patience), "long", clientv3.WithSerializable()); err != nil {
		return fmt.Errorf("a serializable read: %w", err)
	}
	if _, err = c.Get(within(2*time.Second), "long"); err == nil {
		return errors.New("a linearizable read was answered where nobody leads")
	}
	var last error
	for r := range required {
		last = r.Err()
	}
	if !errors.Is(last, rpctypes.ErrNoLeader) {
		return fmt.Errorf("a watch that requires a leader ended with %v", last)
	}
	dead.Start()
	p.settled()
	_, err = c.Put(within(patience), "long", "2")
	check(err)
	if r := <-patient; r.Err() != nil || len(r.Events) != 1 || string(r.Events[0].Kv.Value) != "2" {
		return fmt.Errorf("a watch heard %v, %v", r.Events, r.Err())
	}
	return nil
}

// unanswered makes a write that is on the leader's disk alone when both boxes die.
func (p *pair) unanswered(key string) (had, lacks *box) {
	had, lacks = p.lead(1)
	check(lacks.Signal(syscall.SIGSTOP))
	before := had.status()["revision"]
	go had.client().Put(within(patience), key, "lost")
	for end := time.Now().Add(patience); had.status()["revision"] == before; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			die("the write does not come to the disk")
		}
	}
	had.kill()
	lacks.kill()
	return had, lacks
}

func unansweredWrite(p *pair) error {
	leader, _ := p.lead(1)
	from := leader.revision() + 1
	had, lacks := p.unanswered("unanswered/x")
	had.Start()
	c := had.client()
	s := tell(c, "unanswered/", from)
	got, err := c.Get(within(2*time.Second), "unanswered/x", clientv3.WithSerializable())
	if err == nil && len(got.Kvs) > 0 {
		return errors.New("a read before anybody leads shows a write that may not count")
	}
	had.kill()
	lacks.Start()
	_, err = lacks.client().Put(within(patience), "unanswered/y", "kept")
	check(err)
	had.Start()
	p.settled()
	_, err = had.client().Put(within(patience), "unanswered/end", "")
	check(err)
	return compareStories([]*story{tell(lacks.client(), "unanswered/", from), s})
}
