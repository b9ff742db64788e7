// SPDX-License-Identifier: Apache-2.0

// judge lets etcd's own client ask both boxes of a pair, and is told the same by both; through a
// planned change of the leader, its death, and a time in which nobody leads.
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"
)

var scenarios = []struct {
	name   string
	run    func(p *pair) error
	isLong bool
}{
	{"both give the same errors", sameErrors, false},
	{"what was written at one is read at the other", ownWrites, false},
	{"watches at both tell the same in the same order", sameEvents, false},
	{"a planned change of the leader costs no client an error", changeOfLeader, false},
	{"after the leader's death the other has all that was acknowledged", deathOfLeader, false},
	{"what only a dead leader had is shown by nobody", unansweredWrite, true},
	{"what only a dead leader had stays, if that goes on and shows it", unansweredAndShown, false},
	{"a key that was written apart comes with its lease, also under an alarm", leaseUnderAlarm, false},
	{"what is asked while nobody leads for 3 s is answered", shortSilence, true},
	{"while nobody leads for 9 s, writes fail as in etcd and the rest goes on", longSilence, true},
	{"while one box defragments the other writes", defragmentation, false},
	{"a member that defragments keeps no compacted value", compactedValuesGo, false},
}

func die(format string, args ...any) {
	panic(fmt.Sprintf(format, args...))
}

func check(err error) {
	if err != nil {
		die("%v", err)
	}
}

// attempt makes a failure of what each scenario needs one of that scenario.
func attempt(run func(p *pair) error, p *pair) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v\n%s", r, debug.Stack())
		}
	}()
	return run(p)
}

func main() {
	kedge := flag.String("kedge", "", "the program")
	data := flag.String("data", "", "folder for the data of both boxes")
	short := flag.Bool("short", false, "leave out those that take long")
	only := flag.String("only", "", "scenarios whose name has this")
	flag.Parse()
	if *kedge == "" || *data == "" {
		fmt.Fprintln(os.Stderr, "judge: give -kedge and -data")
		os.Exit(2)
	}
	passed, failed := 0, 0
	p := newPair(*kedge, *data)
	for _, s := range scenarios {
		if !strings.Contains(s.name, *only) || *short && s.isLong {
			continue
		}
		began := time.Now()
		if err := attempt(s.run, p); err != nil {
			failed++
			fmt.Printf("FAILED  %s: %v\n", s.name, err)
			continue
		}
		passed++
		fmt.Printf("ok      %s (%.1f s)\n", s.name, time.Since(began).Seconds())
	}
	p.stop()
	if failed > 0 {
		for _, b := range p.boxes {
			log, _ := os.ReadFile(filepath.Clean(b.dir + ".log"))
			fmt.Printf("--- %s\n", b.name)
			for line := range strings.Lines(string(log)) {
				if !strings.Contains(line, `"msg":"audit"`) {
					fmt.Print(line)
				}
			}
		}
	}
	fmt.Printf("%d passed, %d failed\n", passed, failed)
	if failed > 0 {
		os.Exit(1)
	}
}
