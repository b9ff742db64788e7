// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

func (b *box) defragments() bool {
	r, err := http.Get(b.URL() + "/metrics")
	check(err)
	defer r.Body.Close()
	page, err := io.ReadAll(r.Body)
	check(err)
	return strings.Contains(string(page), "\netcd_disk_defrag_inflight 1")
}

// writesBeside defragments the box, and says whether a write at the other began and ended meanwhile.
func (b *box) writesBeside(other *box) (seen bool) {
	c, there := b.client(), other.client()
	done := make(chan error)
	go func() { _, err := c.Defragment(within(patience), b.URL()); done <- err }()
	for {
		select {
		case err := <-done:
			check(err)
			return seen
		default:
		}
		if seen || !b.defragments() {
			time.Sleep(time.Millisecond)
			continue
		}
		_, err := there.Put(within(patience), "beside", "x")
		check(err)
		seen = b.defragments()
	}
}

// holds reports whether the database of the box or its WAL contains the text.
func (b *box) holds(text string) bool {
	for _, name := range []string{"kedge.db", "kedge.db-wal"} {
		content, err := os.ReadFile(filepath.Join(b.dir, name))
		check(err)
		if bytes.Contains(content, []byte(text)) {
			return true
		}
	}
	return false
}

// compactedValuesGo defragments both members, although each keeps old rows for the other.
func compactedValuesGo(p *pair) error {
	const secret = "compacted-secret"
	leader, follower := p.settled()
	leader.put("k", secret)
	leader.put("k", "new")
	_, err := leader.client().Compact(within(patience), leader.revision())
	check(err)
	if !follower.holds(secret) {
		return fmt.Errorf("%s never had the value", follower.name)
	}
	for _, b := range []*box{follower, leader} {
		_, err := b.client().Defragment(within(patience), b.URL())
		check(err)
		p.settled()
		if b.holds(secret) {
			return fmt.Errorf("%s still has a compacted value", b.name)
		}
	}
	return follower.shows("k", "new")
}

func defragmentation(p *pair) error {
	leader, _ := p.settled()
	for i := range 6 {
		leader.put(fmt.Sprint("ballast/", i), strings.Repeat("x", 1<<20))
	}
	l := newLoad("defrag/", p.clientsOfBoth(4)...)
	defer l.stop.Store(true)
	for i, role := range []string{"follows", "leads"} {
		for try := 1; ; try++ { // it may be over before anybody has looked
			leader, follower := p.settled()
			boxes := []*box{follower, leader}
			if boxes[i].writesBeside(boxes[1-i]) {
				break
			}
			if try == 40 {
				return fmt.Errorf("nothing is written while the box that %s defragments", role)
			}
		}
	}
	leader, follower := p.settled()
	if err := l.end(follower.client()); err != nil {
		return err
	}
	for _, err := range l.errs {
		if !mayBeDone(err) { // at the box that defragments, on a slow machine
			return fmt.Errorf("a write failed with: %w", err)
		}
	}
	return leader.shows("beside", "x")
}
