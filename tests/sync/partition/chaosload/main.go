// SPDX-License-Identifier: Apache-2.0

// The program writes at several sides of one sync as apiservers do, notes what was acknowledged, and compares in
// the end: are the sides equal, and where is each acknowledged write. chaos.sh drives it.
//
//	chaosload load  -ledger FILE -side NAME=ENDPOINT,PREFIX ...       CAS writes for a while
//	chaosload check -ledger FILE ... -side NAME=ENDPOINT,PREFIX,DATA  waits until the sides are equal, then judges
//	chaosload churn -side NAME=ENDPOINT,PREFIX -count N               revisions that no site sees
//	chaosload compact -side NAME=ENDPOINT,PREFIX                      compacts to the newest revision
//	chaosload stranger -side hub=ENDPOINT, [-identity FILE]           says noise to a hub's port for sites
//	chaosload record -side here=ENDPOINT, -side hub=ENDPOINT, -ledger FILE, and replay: what a site said
package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"time"
)

// side is a server and what stands before the keys of the site there.
type side struct {
	name     string
	endpoint string
	prefix   string
	data     string // its data folder, for `kedge conflicts`
	site     string // whose conflicts are asked for at a hub
}

type sides []side

func (s *sides) String() string { return fmt.Sprint(*s) }

func (s *sides) Set(text string) error {
	name, rest, ok := strings.Cut(text, "=")
	parts := strings.Split(rest, ",")
	if !ok || len(parts) < 2 || len(parts) > 4 {
		return fmt.Errorf("%q is not NAME=HOST:PORT,PREFIX[,DATA[,SITE]]", text)
	}
	parts = append(parts, "", "")
	*s = append(*s, side{name, strings.TrimPrefix(parts[0], "http://"), parts[1], parts[2], parts[3]})
	return nil
}

type names []string

func (n *names) String() string        { return fmt.Sprint(*n) }
func (n *names) Set(text string) error { *n = append(*n, text); return nil }

type options struct {
	ledgers names
	sides   sides
	tag     string
	run     time.Duration
	writers int
	keys    int
	pause   time.Duration
	deletes int
	seed    int64
	count   int
	within  time.Duration
	kedge   string
	own     string
	memory  string

	identity string
}

func main() {
	verbs := map[string]func(*options) error{
		"load": runLoad, "check": runCheck, "churn": runChurn, "compact": runCompact,
		"stranger": runStranger, "record": runRecord, "replay": runReplay,
	}
	if len(os.Args) < 2 || verbs[os.Args[1]] == nil {
		fmt.Fprintln(os.Stderr, "usage: chaosload load|check|churn|compact|stranger|record|replay [-help]")
		os.Exit(2)
	}
	o := &options{}
	f := flag.NewFlagSet(os.Args[1], flag.ExitOnError)
	f.Var(&o.ledgers, "ledger", "file of writes, one JSON object a line; load appends to it")
	f.Var(&o.sides, "side", "NAME=HOST:PORT,PREFIX[,DATA[,SITE]]; the first writes and is compared with the others")
	f.StringVar(&o.tag, "tag", "a", "begins all values of this run; differs from that of other runs")
	f.DurationVar(&o.run, "for", 5*time.Second, "how long load writes")
	f.IntVar(&o.writers, "writers", 4, "clients at each side")
	f.IntVar(&o.keys, "keys", 120, "keys that they share")
	f.DurationVar(&o.pause, "pause", 10*time.Millisecond, "mean time between two writes of a client")
	f.IntVar(&o.deletes, "deletes", 12, "one write in so many is a delete; 0: none")
	f.Int64Var(&o.seed, "seed", 1, "of what is written")
	f.IntVar(&o.count, "count", 70000, "revisions that churn makes")
	f.DurationVar(&o.within, "within", 30*time.Second, "how long check waits for equality")
	f.StringVar(&o.kedge, "kedge", "kedge", "the program that lists conflicts")
	f.StringVar(&o.own, "own", "", "check: only what was written at NAME and NAME.hub")
	f.StringVar(&o.memory, "memory", "", "check: file of what was listed once, read and added to: a journal goes with its folder")
	f.StringVar(&o.identity, "identity", "", "stranger: file with a certificate and its key")
	f.Parse(os.Args[2:])
	if err := verbs[os.Args[1]](o); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
