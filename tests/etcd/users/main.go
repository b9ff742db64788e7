// SPDX-License-Identifier: Apache-2.0

// users asks a server random questions in the names of random users, while their rights change, and
// prints what it answers. Two servers that answer alike print the same.
package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kedge/tests/lib/launch"
)

const patience = 5 * time.Minute // then something hangs

type story struct {
	*launch.Server
	rng    *rand.Rand
	conn   *grpc.ClientConn
	tokens []token // the newest last
	lease  int64
	// created has the revision at which the leader of each name began.
	created [6]int64
}

type token struct{ user, text string }

func say(format string, words ...any) { fmt.Printf(format+"\n", words...) }

var must = launch.Must

func (t *story) start() {
	t.Start()
	conn, err := grpc.NewClient("passthrough:///"+t.Address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(err)
	t.conn = conn
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	// Who says nothing may always ask for a token; the answer does not matter.
	err = conn.Invoke(ctx, "/etcdserverpb.Auth/Authenticate", &pb.AuthenticateRequest{}, new(pb.AuthenticateResponse), grpc.WaitForReady(true))
	if ctx.Err() != nil {
		must(err)
	}
}

func (t *story) stop(signal syscall.Signal) {
	t.Stop(signal)
	t.conn.Close()
}

// ask calls one method and says what came, without what differs between servers.
func (t *story) ask(as, method string, request, answer proto.Message) bool {
	if t.n(5) == 0 {
		return t.askJSON(as, method, request, answer)
	}
	ctx, cancel := context.WithTimeout(t.context(as), patience)
	defer cancel()
	err := t.conn.Invoke(ctx, method, request, answer)
	said := plain(answer)
	if err != nil {
		s := status.Convert(err)
		said = fmt.Sprintf("%v %q", s.Code(), s.Message())
	}
	say("%-8s %s {%s}: %s", as, method[strings.LastIndex(method, "/")+1:], plain(request), said)
	return err == nil
}

// token is the newest of a user; "" is nobody, "?" has one that was never given out.
func (t *story) token(as string) string {
	if as == "?" {
		return "abcdefghijklmnop.1"
	}
	text := ""
	for _, one := range t.tokens {
		if one.user == as {
			text = one.text
		}
	}
	return text
}

func (t *story) context(as string) context.Context {
	text := t.token(as)
	if text == "" {
		return context.Background()
	}
	if len(as)%2 == 0 {
		return metadata.AppendToOutgoingContext(context.Background(), "authorization", "Bearer "+text)
	}
	return metadata.AppendToOutgoingContext(context.Background(), "token", text)
}

func main() {
	seed := flag.Int64("seed", 1, "")
	steps := flag.Int("steps", 1000, "")
	flag.Parse()
	dir, err := os.MkdirTemp("", "kedge-users-")
	must(err)
	defer os.RemoveAll(dir)
	t := &story{rng: rand.New(rand.NewSource(*seed)), Server: launch.New(dir+"/data", flag.Args()...)}
	t.start()
	t.begin()
	for i := 0; i < *steps; i++ {
		if t.n(400) == 0 {
			say("--- restart")
			t.stop([]syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[t.n(2)])
			t.start()
			t.loginAll() // after a kill etcd gives some tokens out again, from its log
		}
		t.step()
	}
	t.end()
	t.stop(syscall.SIGTERM)
}
