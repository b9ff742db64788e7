// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"kedge/tests/lib/launch"
	"kedge/tests/lib/ports"
)

const patience = 60 * time.Second // of a busy machine

// box is one `kedge serve` of a pair, and etcd's client at its port.
type box struct {
	*launch.Server
	name    string
	kedge   string
	dir     string
	line    int // of the other box
	clients []*clientv3.Client
}

// pair is two of them. The first is its own witness, so it can take over and the second cannot.
type pair struct {
	boxes [2]*box
}

// verb runs a verb of kedge on the box's folder.
func (b *box) verb(words ...string) (string, error) {
	out, err := exec.Command(b.kedge, append(words, "--data-dir", b.dir)...).CombinedOutput()
	return string(out), err
}

func newBox(kedge, name, dir string) *box {
	server := launch.New(dir, kedge, "serve", "--data-dir={dir}", "--listen-client-urls={url}",
		"--advertise-client-urls={url}", "--name", name)
	log, err := os.OpenFile(dir+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	check(err)
	server.Log = log
	return &box{Server: server, name: name, kedge: kedge, dir: dir, line: ports.Free()}
}

// kill ends the box as a power cut ends a process.
func (b *box) kill() { b.Stop(syscall.SIGKILL) }

// client connects anew: what one scenario does to a connection is nothing to the next.
func (b *box) client() *clientv3.Client {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{b.URL()}, DialTimeout: patience, Logger: zap.NewNop()})
	check(err)
	b.clients = append(b.clients, c)
	return c
}

func (b *box) revision() int64 {
	r, err := b.client().Get(within(patience), "k")
	check(err)
	return r.Header.Revision
}

func newPair(kedge, data string) *pair {
	p := &pair{}
	for i, name := range []string{"first", "second"} {
		p.boxes[i] = newBox(kedge, name, filepath.Join(data, name))
	}
	a, b := p.boxes[0], p.boxes[1]
	out, err := a.verb("pair", "create", "--address", fmt.Sprintf("127.0.0.1:%d", a.line))
	if err != nil {
		die("kedge pair create: %v\n%s", err, out)
	}
	token := regexp.MustCompile(`kedgepair1\.\S+`).FindString(out)
	join := exec.Command(kedge, "pair", "join", "-", "--address", fmt.Sprintf("127.0.0.1:%d", b.line), "--data-dir", b.dir)
	join.Stdin = strings.NewReader(token)
	if out, err := join.CombinedOutput(); err != nil {
		die("kedge pair join: %v\n%s", err, out)
	}
	a.Start()
	b.Start()
	p.settled()
	return p
}

func (p *pair) stop() {
	for _, b := range p.boxes {
		for _, c := range b.clients {
			c.Close()
		}
		b.kill()
	}
}

func (b *box) status() map[string]any {
	out, err := b.verb("pair", "status", "--output", "json")
	status := map[string]any{}
	if err != nil && out == "" || json.Unmarshal([]byte(out), &status) != nil {
		return nil
	}
	return status
}

func (b *box) role() string {
	role, _ := b.status()["role"].(string)
	return role
}

// settled waits until one leads and the other follows, and gives them in that order.
func (p *pair) settled() (leader, follower *box) {
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		roles := p.boxes[0].role() + " " + p.boxes[1].role()
		switch roles {
		case "leads follows":
			return p.boxes[0], p.boxes[1]
		case "follows leads":
			return p.boxes[1], p.boxes[0]
		}
	}
	a, _ := p.boxes[0].verb("pair", "status")
	b, _ := p.boxes[1].verb("pair", "status")
	die("the boxes do not become a pair:\n%s\n%s", a, b)
	return nil, nil
}

// lead makes that box the leader, as a person does.
func (p *pair) lead(i int) (leader, follower *box) {
	leader, follower = p.settled()
	if leader == p.boxes[i] {
		return leader, follower
	}
	if out, err := follower.verb("pair", "switch"); err != nil {
		die("kedge pair switch: %v\n%s", err, out)
	}
	for end := time.Now().Add(patience); leader != p.boxes[i] && time.Now().Before(end); {
		leader, follower = p.settled()
	}
	return leader, follower
}

func within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	time.AfterFunc(d, cancel)
	return ctx
}
