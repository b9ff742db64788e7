// SPDX-License-Identifier: Apache-2.0

// Command tenants is many control planes on one store, each under a prefix of its own: objects that lie there, the
// watches of an apiserver, and writes at a steady pace. It does the same to all stores at the same time, so that they
// share what the machine has, and tells what each of them cost.
//
//	tenants [flags] NAME=PID=ENDPOINT...
package main

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

var (
	tenants = flag.Int("tenants", 50, "control planes")
	kinds   = flag.Int("kinds", 40, "kinds of objects of each, with a watch")
	objects = flag.Int("objects", 1000, "objects of each")
	size    = flag.Int("bytes", 1000, "size of an object")
	pace    = flag.Int("pace", 10, "writes of each in a second")
	length  = flag.Duration("for", time.Minute, "how long to measure")
)

type store struct {
	name, pid, endpoint string

	mutex     sync.Mutex
	lags      []time.Duration // from before the write to its event
	answers   []time.Duration // ... and to its answer
	ways      []time.Duration // from the write's last byte to its event's first, as the kernel has them
	sent      map[uint64]time.Time
	errors    atomic.Int64
	unwatched atomic.Int64 // watches that ended
	measures  atomic.Bool
}

func (s *store) note(to *[]time.Duration, took time.Duration) {
	if !s.measures.Load() {
		return
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	*to = append(*to, took)
}

type tenant struct {
	store     *store
	number    int
	client    *clientv3.Client
	revisions []int64
}

func (t *tenant) key(object int) string {
	return fmt.Sprintf("/tenant-%d/kind-%d/default/object-%d", t.number, object%*kinds, object)
}

// With the time in front, for the event's lag.
func value() string {
	text := make([]byte, *size)
	binary.BigEndian.PutUint64(text, uint64(time.Now().UnixNano()))
	copy(text[8:], mark)
	return string(text)
}

func (t *tenant) fill(ctx context.Context) error {
	for object := range t.revisions {
		answer, err := t.client.Put(ctx, t.key(object), value())
		if err != nil {
			return err
		}
		t.revisions[object] = answer.Header.Revision
	}
	return nil
}

func (t *tenant) watch(ctx context.Context, kind int) {
	prefix := fmt.Sprintf("/tenant-%d/kind-%d/", t.number, kind)
	watch := t.client.Watch(clientv3.WithRequireLeader(ctx), prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(),
		clientv3.WithProgressNotify())
	for answer := range watch {
		now := time.Now()
		for _, event := range answer.Events {
			if len(event.Kv.Value) == *size {
				begun := time.Unix(0, int64(binary.BigEndian.Uint64(event.Kv.Value)))
				t.store.note(&t.store.lags, now.Sub(begun))
			}
		}
	}
	if ctx.Err() == nil {
		t.store.unwatched.Add(1)
	}
}

// As an apiserver updates: only what it has seen. Turns that are missed are made up for, one after the other.
// Control planes know nothing of one another: in step, they would measure how long all of them at once take.
func (t *tenant) write(ctx context.Context) {
	time.Sleep(rand.N(time.Second / time.Duration(*pace)))
	ticker := time.NewTicker(time.Second / time.Duration(*pace))
	defer ticker.Stop()
	for ctx.Err() == nil {
		<-ticker.C
		object := rand.IntN(*objects)
		key := t.key(object)
		begun := time.Now()
		answer, err := t.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", t.revisions[object])).
			Then(clientv3.OpPut(key, value())).Else(clientv3.OpGet(key)).Commit()
		switch {
		case ctx.Err() != nil:
		case err != nil || !answer.Succeeded:
			t.store.errors.Add(1)
		default:
			t.revisions[object] = answer.Header.Revision
			t.store.note(&t.store.answers, time.Since(begun))
		}
	}
}

// Clock ticks of 10 ms that the process has had.
func (s *store) cpu() time.Duration {
	text, err := os.ReadFile("/proc/" + s.pid + "/stat")
	if err != nil {
		return 0
	}
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
	var user, system int64
	fmt.Sscan(fields[11]+" "+fields[12], &user, &system)
	return time.Duration(user+system) * 10 * time.Millisecond
}

func (s *store) memory() (mib int64) {
	text, _ := os.ReadFile("/proc/" + s.pid + "/status")
	if _, after, found := strings.Cut(string(text), "VmHWM:"); found {
		fmt.Sscan(after, &mib)
	}
	return mib / 1024
}

func each(stores []*store, do func(t *tenant) error) {
	var group sync.WaitGroup
	for _, s := range stores {
		for number := range *tenants {
			group.Go(func() {
				client, err := clientv3.New(clientv3.Config{Endpoints: []string{s.endpoint}, Logger: zap.NewNop(),
					DialOptions: []grpc.DialOption{grpc.WithContextDialer(s.dial)}})
				if err == nil {
					err = do(&tenant{s, number, client, make([]int64, *objects)})
				}
				if err != nil {
					fmt.Fprintln(os.Stderr, s.name, err)
					os.Exit(1)
				}
			})
		}
	}
	group.Wait()
}

func share(took []time.Duration) string {
	if len(took) == 0 {
		return "none"
	}
	slices.Sort(took)
	at := func(share float64) time.Duration {
		return took[int(share*float64(len(took)-1))].Round(100 * time.Microsecond)
	}
	return fmt.Sprintf("p50 %v p99 %v of %d", at(0.5), at(0.99), len(took))
}

func (s *store) tell(cpu time.Duration) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	fmt.Printf("%-6s cpu %5.1f %%  memory %4d MiB  events %s  answers %s  in the server %s  errors %d\n", s.name,
		100*cpu.Seconds()/length.Seconds(), s.memory(), share(s.lags), share(s.answers), share(s.ways),
		s.errors.Load()+s.unwatched.Load())
}

// echo measures what this program adds: the way of some bytes from it to itself, by the same kernel and scheduler.
func echo(ctx context.Context) *store {
	self := &store{}
	ours, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return self
	}
	from, err := net.Dial("tcp", ours.Addr().String())
	if err != nil {
		return self
	}
	to, err := ours.Accept()
	if err != nil {
		return self
	}
	go func() {
		for ctx.Err() == nil {
			binary.Write(from, binary.BigEndian, time.Now().UnixNano())
			time.Sleep(5 * time.Millisecond)
		}
	}()
	go func() {
		var sent int64
		for binary.Read(to, binary.BigEndian, &sent) == nil {
			self.note(&self.lags, time.Since(time.Unix(0, sent)))
		}
	}()
	return self
}

func main() {
	flag.Parse()
	var stores []*store
	for _, argument := range flag.Args() {
		parts := strings.SplitN(argument, "=", 3)
		stores = append(stores, &store{name: parts[0], pid: parts[1], endpoint: parts[2], sent: map[uint64]time.Time{}})
	}
	ctx, cancel := context.WithCancel(context.Background())
	var filled sync.WaitGroup
	filled.Add(len(stores) * *tenants)
	go each(stores, func(t *tenant) error {
		if err := t.fill(ctx); err != nil {
			return err
		}
		for kind := range *kinds {
			go t.watch(ctx, kind)
		}
		filled.Done()
		filled.Wait()
		t.write(ctx)
		return nil
	})
	filled.Wait()
	time.Sleep(5 * time.Second) // watches have begun, and what filling left is done
	self := echo(ctx)
	self.measures.Store(true)
	before := make([]time.Duration, len(stores))
	for i, s := range stores {
		before[i] = s.cpu()
		s.measures.Store(true)
	}
	time.Sleep(*length)
	for i, s := range stores {
		s.measures.Store(false)
		s.tell(s.cpu() - before[i])
	}
	self.measures.Store(false)
	self.mutex.Lock()
	fmt.Printf("of which this program's own way to itself takes %s\n", share(self.lags))
	cancel()
}
