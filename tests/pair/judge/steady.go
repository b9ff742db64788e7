// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"strings"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// refused are requests that a server refuses, each for a reason of its own.
var refused = []struct {
	name string
	ask  func(ctx context.Context, c *clientv3.Client) error
}{
	{"put without a key", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Put(ctx, "", "x")
		return err
	}},
	{"put with a lease that is not there", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Put(ctx, "k", "x", clientv3.WithLease(4711))
		return err
	}},
	{"put that is too large", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Put(ctx, "k", strings.Repeat("x", 1600*1024))
		return err
	}},
	{"put of a value that is not there", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Put(ctx, "nothing", "", clientv3.WithIgnoreValue())
		return err
	}},
	{"delete without a key", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Delete(ctx, "")
		return err
	}},
	{"txn that writes a key twice", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Txn(ctx).Then(clientv3.OpPut("k", "1"), clientv3.OpPut("k", "2")).Commit()
		return err
	}},
	{"txn with too many operations", func(ctx context.Context, c *clientv3.Client) error {
		ops := make([]clientv3.Op, 200)
		for i := range ops {
			ops[i] = clientv3.OpPut(fmt.Sprint("k", i), "")
		}
		_, err := c.Txn(ctx).Then(ops...).Commit()
		return err
	}},
	{"grant of a lease that is there", func(ctx context.Context, c *clientv3.Client) error {
		pb := clientv3.RetryLeaseClient(c)
		_, err := pb.LeaseGrant(ctx, grantRequest(99, 600))
		return err
	}},
	{"grant for too long", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Grant(ctx, 10_000_000_000)
		return err
	}},
	{"revoke of a lease that is not there", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Revoke(ctx, 4711)
		return err
	}},
	{"renewal of a lease that is not there", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.KeepAliveOnce(ctx, 4711)
		return err
	}},
	{"compaction of the future", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Compact(ctx, 1_000_000_000)
		return err
	}},
	{"compaction of what is compacted", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Compact(ctx, 2)
		return err
	}},
	{"read of what is compacted", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Get(ctx, "k", clientv3.WithRev(1))
		return err
	}},
	{"read of the future", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Get(ctx, "k", clientv3.WithRev(1_000_000_000))
		return err
	}},
}

func sameErrors(p *pair) error {
	leader, follower := p.settled()
	a, b := leader.client(), follower.client()
	for range 3 {
		_, err := b.Put(within(patience), "k", "x")
		check(err)
	}
	_, err := clientv3.RetryLeaseClient(a).LeaseGrant(within(patience), grantRequest(99, 600))
	check(err)
	_, err = b.Compact(within(patience), 2)
	check(err)
	for _, r := range refused {
		want, got := r.ask(within(patience), a), r.ask(within(patience), b)
		if want == nil {
			return fmt.Errorf("%s: the leader does it", r.name)
		}
		if got == nil || got.Error() != want.Error() {
			return fmt.Errorf("%s: the leader says %q, the follower %v", r.name, want, got)
		}
	}
	return nil
}

// ownWrite writes at c in one of several ways, and says what must be read then.
func ownWrite(c *clientv3.Client, key string, n int) (value string, err error) {
	ctx := within(patience)
	value = fmt.Sprint(n)
	switch n % 4 {
	case 0:
		_, err = c.Txn(ctx).If(clientv3.Compare(clientv3.Version(key), ">", -1)).Then(clientv3.OpPut(key, value)).Commit()
	case 1:
		_, err = c.Delete(ctx, key)
		value = ""
	case 2:
		var lease *clientv3.LeaseGrantResponse
		if lease, err = c.Grant(ctx, 600); err == nil {
			_, err = c.Put(ctx, key, value, clientv3.WithLease(lease.ID))
		}
	default:
		_, err = c.Put(ctx, key, value)
	}
	return value, err
}

func readAs(c *clientv3.Client, key, want string, options ...clientv3.OpOption) error {
	got, err := c.Get(within(patience), key, options...)
	if err != nil {
		return err
	}
	value := ""
	if len(got.Kvs) > 0 {
		value = string(got.Kvs[0].Value)
	}
	if value != want {
		return fmt.Errorf("%s is %q at revision %d, and not %q", key, value, got.Header.Revision, want)
	}
	return nil
}

func ownWrites(p *pair) error {
	leader, follower := p.settled()
	errs := make(chan error, 8)
	for i := range 8 {
		own, other := leader.client(), follower.client()
		if i%2 == 0 {
			own, other = other, own
		}
		go func() {
			key := fmt.Sprint("own/", i)
			for n := range 60 {
				want, err := ownWrite(own, key, n)
				if err == nil {
					err = readAs(own, key, want, clientv3.WithSerializable())
				}
				if err == nil {
					err = readAs(other, key, want)
				}
				if err != nil {
					errs <- fmt.Errorf("client %d, step %d: %w", i, n, err)
					return
				}
			}
			errs <- nil
		}()
	}
	return firstOf(errs, 8)
}

func firstOf(errs <-chan error, count int) (first error) {
	for range count {
		if err := <-errs; err != nil && first == nil {
			first = err
		}
	}
	return first
}

// story is what one watcher is told, until it has heard of the key "end".
type story struct {
	lines []string
	err   error
	done  chan struct{}
}

func tell(c *clientv3.Client, prefix string, from int64) *story {
	s := &story{done: make(chan struct{})}
	go func() {
		defer close(s.done)
		events := c.Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(from))
		for r := range events {
			if s.err = r.Err(); s.err != nil {
				return
			}
			for _, e := range r.Events {
				s.lines = append(s.lines, e.String())
				if string(e.Kv.Key) == prefix+"end" {
					return
				}
			}
		}
		s.err = fmt.Errorf("the watch has ended after %d events", len(s.lines))
	}()
	return s
}

func compareStories(stories []*story) error {
	for i, s := range stories {
		<-s.done
		if s.err != nil {
			return fmt.Errorf("watcher %d: %w", i, s.err)
		}
		for n, line := range s.lines {
			if n >= len(stories[0].lines) || line != stories[0].lines[n] {
				return fmt.Errorf("watcher %d, event %d of %d: %s", i, n, len(s.lines), line)
			}
		}
		if len(s.lines) != len(stories[0].lines) {
			return fmt.Errorf("watcher %d has %d events, and the first %d", i, len(s.lines), len(stories[0].lines))
		}
	}
	return nil
}

func sameEvents(p *pair) error {
	leader, follower := p.settled()
	from := leader.revision() + 1
	var stories []*story
	for range 2 {
		stories = append(stories, tell(leader.client(), "seen/", from), tell(follower.client(), "seen/", from))
	}
	var writers sync.WaitGroup
	errs := make(chan error, 6)
	for i := range 6 {
		c := p.boxes[i%2].client()
		writers.Go(func() {
			for n := range 80 {
				if _, err := ownWrite(c, fmt.Sprint("seen/", (i+n)%5), n); err != nil {
					errs <- err
					return
				}
			}
			errs <- nil
		})
	}
	if err := firstOf(errs, 6); err != nil {
		return err
	}
	_, err := follower.client().Put(within(patience), "seen/end", "")
	check(err)
	return compareStories(stories)
}
