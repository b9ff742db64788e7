// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// goOn says that the other box is off, as soon as this one listens.
func (b *box) goOn() {
	for end := time.Now().Add(patience); ; time.Sleep(20 * time.Millisecond) {
		out, err := b.verb("pair", "go-on")
		if err == nil {
			return
		}
		if time.Now().After(end) {
			die("kedge pair go-on: %v\n%s", err, out)
		}
	}
}

func (b *box) put(key, value string, options ...clientv3.OpOption) {
	_, err := b.client().Put(within(patience), key, value, options...)
	check(err)
}

func (b *box) shows(key, value string) error {
	got, err := b.client().Get(within(patience), key)
	check(err)
	if len(got.Kvs) != 1 || string(got.Kvs[0].Value) != value {
		return fmt.Errorf("%s has %v for %s, not %s", b.name, got.Kvs, key, value)
	}
	return nil
}

func unansweredAndShown(p *pair) error {
	had, lacks := p.unanswered("shown/x")
	had.Start()
	had.goOn()
	check(had.shows("shown/x", "lost"))
	had.kill()
	lacks.Start()
	lacks.goOn()
	had.Start()
	p.settled()
	return lacks.shows("shown/x", "lost")
}

func leaseUnderAlarm(p *pair) error {
	first, second := p.silence()
	second.goOn()
	lease, err := second.client().Grant(within(patience), 600)
	check(err)
	second.put("leased", "x", clientv3.WithLease(lease.ID))
	second.kill()
	first.Start()
	first.put("leased/not", "x")
	time.Sleep(time.Second) // who takes over lowers the alarm once
	c := first.client()
	_, err = pb.NewMaintenanceClient(c.ActiveConnection()).Alarm(within(patience),
		&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE})
	check(err)
	defer c.AlarmDisarm(within(patience), &clientv3.AlarmMember{Alarm: pb.AlarmType_NOSPACE})
	second.Start()
	p.settled()
	check(first.shows("leased", "x"))
	if _, err = c.Revoke(within(patience), lease.ID); err != nil {
		return fmt.Errorf("the key has come, and its lease: %w", err)
	}
	got, err := second.client().Get(within(patience), "leased")
	check(err)
	if len(got.Kvs) > 0 {
		return errors.New("the key outlives its lease")
	}
	return nil
}
