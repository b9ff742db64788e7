// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// record is one write that was sent: what its client saw, and what it left.
type record struct {
	Side   string `json:"side"`
	Key    string `json:"key"`
	ID     string `json:"id"`
	UID    string `json:"uid"`
	Acked  bool   `json:"acked"` // else nobody knows whether it was done
	Before ids    `json:"before"`
	After  ids    `json:"after"`
	At     int64  `json:"at"`
}

type load struct {
	*options
	mu      sync.Mutex
	records []record
}

func runLoad(o *options) error {
	if len(o.ledgers) != 1 {
		return fmt.Errorf("load needs one -ledger")
	}
	l := &load{options: o}
	ctx, cancel := context.WithTimeout(context.Background(), o.run)
	defer cancel()
	var wg sync.WaitGroup
	for i, s := range o.sides {
		for n := range o.writers {
			c, err := dial(s)
			if err != nil {
				return err
			}
			rng := rand.New(rand.NewSource(o.seed*1000 + int64(i*100+n)))
			wg.Add(1)
			go func() {
				defer wg.Done()
				l.write(ctx, c, rng, fmt.Sprintf("%s.%s.%d", o.tag, s.name, n))
			}()
		}
	}
	wg.Wait()
	return l.save()
}

func (l *load) write(ctx context.Context, c *client, rng *rand.Rand, name string) {
	for n := 0; ctx.Err() == nil; n++ {
		r, err := l.one(c, rng, keyOf(rng.Intn(l.keys)), fmt.Sprintf("%s.%d;", name, n))
		if r != nil {
			l.mu.Lock()
			l.records = append(l.records, *r)
			l.mu.Unlock()
		}
		pause := time.Duration(rng.Int63n(int64(2*l.pause) + 1))
		if err != nil {
			pause += 50 * time.Millisecond
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// one reads a key and writes it as it was read. The context is not the load's: what was sent gets its answer.
func (l *load) one(c *client, rng *rand.Rand, key, id string) (*record, error) {
	value, rev, err := c.get(context.Background(), key)
	if err != nil {
		return nil, err
	}
	o, err := parse(key, value)
	if err != nil {
		return nil, err
	}
	r := &record{Side: c.side.name, Key: key, ID: id, Before: o.ids(), At: time.Now().UnixNano()}
	switch {
	case value == nil:
		o.create(rng, key, id)
	case l.deletes > 0 && rng.Intn(l.deletes) == 0:
		o = &object{}
	default:
		o.change(rng, key, id)
	}
	r.After, r.UID = o.ids(), o.uid()
	done, err := c.cas(context.Background(), key, rev, o.encode())
	if err == nil && !done {
		return nil, nil
	}
	r.Acked = err == nil
	return r, err
}

func (l *load) save() error {
	f, err := os.OpenFile(l.ledgers[0], os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	acked := map[string]int{}
	for i := range l.records {
		text, err := json.Marshal(&l.records[i])
		if err != nil {
			return err
		}
		w.Write(append(text, '\n'))
		if l.records[i].Acked {
			acked[l.records[i].Side]++
		}
	}
	if err := w.Flush(); err != nil {
		return err
	}
	fmt.Printf("%d writes sent, acknowledged: %v\n", len(l.records), acked)
	return f.Close()
}

// --- what fills a log ---------------------------------------------------------------------------

const churners = 64

func runChurn(o *options) error {
	c, err := dial(o.sides[0])
	if err != nil {
		return err
	}
	var left atomic.Int64
	left.Store(int64(o.count))
	failures := make(chan error, churners)
	for n := range churners {
		go func() {
			key := []byte(fmt.Sprintf("/churn/%d", n))
			for left.Add(-1) >= 0 {
				if _, err := c.kv.Put(context.Background(), &pb.PutRequest{Key: key, Value: []byte("x")}); err != nil {
					failures <- err
					return
				}
			}
			failures <- nil
		}()
	}
	for range churners {
		if e := <-failures; e != nil {
			err = e
		}
	}
	return err
}

func runCompact(o *options) error {
	c, err := dial(o.sides[0])
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	resp, err := c.kv.Range(ctx, &pb.RangeRequest{Key: []byte("/"), CountOnly: true})
	if err != nil {
		return err
	}
	_, err = c.kv.Compact(ctx, &pb.CompactionRequest{Revision: resp.Header.Revision, Physical: true})
	return err
}
