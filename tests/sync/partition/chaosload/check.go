// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// check judges. For each acknowledged write and each column that it wrote, one of:
//   - its value is there in the end;
//   - a write that saw it replaced it, and that one is well, too;
//   - it is listed by `kedge conflicts` at one of the sides.
//
// And what an acknowledged write that saw it replaced is not there in the end.
type check struct {
	*options
	records  []record
	shown    map[string]ids              // by key
	writes   map[string]map[string][]int // by key and id: records that saw it and replaced it in a column
	well     map[string]bool             // by key, column and id; a false one is being asked for
	listed   []map[string]bool           // by side: keys that `conflicts list --all` names
	texts    map[string]string           // by key: what `conflicts show` says at all sides
	hidden   map[string][]string         // by key: uids of the objects that are kept beside the one that is shown
	memory   map[string]bool             // ids that were listed in a check before
	uids     map[string]string           // by id: of the object that was written
	counts   map[string]int
	problems []string
}

func runCheck(o *options) error {
	c := &check{options: o, shown: map[string]ids{}, writes: map[string]map[string][]int{},
		well: map[string]bool{}, texts: map[string]string{}, hidden: map[string][]string{}, uids: map[string]string{},
		memory: map[string]bool{}, counts: map[string]int{}}
	if err := c.read(); err != nil {
		return err
	}
	final, err := c.awaitEqual()
	if err != nil {
		return err
	}
	for key, value := range final {
		parsed, err := parse(key, []byte(value))
		if err != nil {
			return err
		}
		c.shown[key] = parsed.ids()
	}
	if err := c.list(); err != nil {
		return err
	}
	c.recall()
	for i := range c.records {
		c.judge(&c.records[i])
	}
	for i, text := range c.problems {
		if i == 10 {
			fmt.Printf("... and %d more\n", len(c.problems)-i)
			break
		}
		fmt.Println(text)
	}
	fmt.Printf("%d keys equal at %d sides; %d acknowledged values: %d shown, %d replaced, %d listed, %d listed before\n",
		len(final), len(o.sides), c.counts["acked"], c.counts["shown"], c.counts["replaced"], c.counts["listed"],
		c.counts["listed before"])
	if err := c.remember(); err != nil {
		return err
	}
	if len(c.problems) > 0 {
		return fmt.Errorf("%d of them are wrong", len(c.problems))
	}
	if c.counts["acked"] == 0 {
		return fmt.Errorf("nothing was acknowledged: nothing was tested")
	}
	return nil
}

func (c *check) read() error {
	for _, name := range c.ledgers {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		for in := bufio.NewScanner(f); in.Scan(); {
			var r record
			if err := json.Unmarshal(in.Bytes(), &r); err != nil {
				return fmt.Errorf("%s: %v", name, err)
			}
			if c.own != "" && r.Side != c.own && r.Side != c.own+".hub" {
				continue
			}
			c.uids[r.ID] = r.UID
			for column, id := range r.Before {
				if r.After[column] == id {
					continue
				}
				if c.writes[r.Key] == nil {
					c.writes[r.Key] = map[string][]int{}
				}
				c.writes[r.Key][column+"="+id] = append(c.writes[r.Key][column+"="+id], len(c.records))
			}
			c.records = append(c.records, r)
		}
		f.Close()
	}
	return nil
}

func (c *check) awaitEqual() (map[string]string, error) {
	clients := make([]*client, len(c.sides))
	for i, s := range c.sides {
		var err error
		if clients[i], err = dial(s); err != nil {
			return nil, err
		}
	}
	for deadline := time.Now().Add(c.within); ; time.Sleep(200 * time.Millisecond) {
		first, err := clients[0].dump()
		difference := ""
		for _, other := range clients[1:] {
			var dumped map[string]string
			if err == nil {
				dumped, err = other.dump()
			}
			if err == nil && difference == "" {
				difference = differs(c.sides[0].name, first, other.side.name, dumped)
			}
		}
		if err == nil && difference == "" {
			return first, nil
		}
		if time.Now().After(deadline) {
			return nil, fmt.Errorf("after %v the sides are not equal: %v%s", c.within, err, difference)
		}
	}
}

func differs(nameA string, a map[string]string, nameB string, b map[string]string) string {
	found, text := 0, ""
	tell := func(key string) {
		if found++; found <= 3 {
			text += fmt.Sprintf("\n%s\n  %s: %.600q\n  %s: %.600q", key, nameA, a[key], nameB, b[key])
		}
	}
	for key, value := range a {
		if other, ok := b[key]; !ok || other != value {
			tell(key)
		}
	}
	for key := range b {
		if _, ok := a[key]; !ok {
			tell(key)
		}
	}
	if found == 0 {
		return ""
	}
	return fmt.Sprintf("%d keys differ, as%s", found, text)
}

// --- what kedge lists ---------------------------------------------------------------------------

func (c *check) ask(s side, words ...string) ([]byte, error) {
	words = append(append([]string{"conflicts"}, words...), "--data-dir", s.data, "--output", "json")
	if s.site != "" {
		words = append(words, "--site", s.site)
	}
	return exec.Command(c.kedge, words...).Output()
}

func (c *check) list() error {
	for _, s := range c.sides {
		keys := map[string]bool{}
		for from := ""; ; {
			var answer struct {
				Conflicts []struct{ Key string }
				More      string
			}
			words := []string{"list", "--all"}
			if from != "" {
				words = append(words, "--from", from)
			}
			text, err := c.ask(s, words...)
			if err != nil {
				return fmt.Errorf("conflicts list at %s: %v: %s", s.name, err, text)
			}
			if err := json.Unmarshal(text, &answer); err != nil {
				return fmt.Errorf("conflicts list at %s: %v: %.300s", s.name, err, text)
			}
			for _, entry := range answer.Conflicts {
				keys[entry.Key] = true
			}
			if answer.More == "" {
				break
			}
			from = strings.Trim(strings.TrimPrefix(answer.More, "--from "), "'")
		}
		c.listed = append(c.listed, keys)
	}
	return nil
}

// look asks all sides that list the key what they know of it.
func (c *check) look(key string) {
	if _, ok := c.texts[key]; ok {
		return
	}
	c.texts[key] = ""
	for i, s := range c.sides {
		if !c.listed[i][strings.TrimPrefix(key, "/registry/")] {
			continue
		}
		told, err := c.ask(s, "show", key, "--full", "--limit", "1000")
		var answer struct {
			Objects []struct {
				UID   string
				Shown bool
			}
		}
		if err != nil || json.Unmarshal(told, &answer) != nil {
			c.problems = append(c.problems, fmt.Sprintf("conflicts show %s at %s: %v: %.300s", key, s.name, err, told))
			continue
		}
		c.texts[key] += string(told)
		for _, o := range answer.Objects {
			if !o.Shown {
				c.hidden[key] = append(c.hidden[key], o.UID)
			}
		}
	}
}

// isListed: the key is named by a list, and what is told of it has the value, or the object that has it.
func (c *check) isListed(key, id string) bool {
	c.look(key)
	return strings.Contains(c.texts[key], id) || slices.Contains(c.hidden[key], c.uids[id])
}

func (c *check) recall() {
	text, err := os.ReadFile(c.options.memory)
	if err != nil {
		return // there was no check before
	}
	for _, id := range strings.Fields(string(text)) {
		c.memory[id] = true
	}
}

func (c *check) remember() error {
	if c.options.memory == "" {
		return nil
	}
	var text strings.Builder
	for id := range c.memory {
		text.WriteString(id + "\n")
	}
	return os.WriteFile(c.options.memory, []byte(text.String()), 0o600)
}

// --- where each write is ------------------------------------------------------------------------

func (c *check) judge(r *record) {
	if !r.Acked {
		return
	}
	for column, id := range r.After {
		if id != r.ID {
			continue
		}
		c.counts["acked"]++
		if !c.isWell(r.Key, column, id) {
			c.problems = append(c.problems, fmt.Sprintf("lost: %s %s written at %s as %s, now %q", r.Key, column,
				r.Side, id, c.shown[r.Key][column]))
		}
	}
	for column, id := range r.Before {
		if r.After[column] != id && c.shown[r.Key][column] == id {
			c.problems = append(c.problems, fmt.Sprintf("back again: %s %s is %s, which %s at %s had replaced", r.Key,
				column, id, r.ID, r.Side))
		}
	}
}

func (c *check) isWell(key, column, id string) bool {
	name := key + " " + column + "=" + id
	if known, ok := c.well[name]; ok {
		return known
	}
	c.well[name] = false
	how := ""
	switch {
	case c.shown[key][column] == id:
		how = "shown"
	case slices.ContainsFunc(c.writes[key][column+"="+id], func(i int) bool { return c.replaced(&c.records[i], column) }):
		how = "replaced"
	case c.isListed(key, id):
		how = "listed"
		c.memory[id+column] = true
	case c.memory[id+column]:
		how = "listed before"
	}
	c.well[name] = how != ""
	c.counts[how]++
	return how != ""
}

// replaced: the write that saw the value was done. Of one without an answer that is so if what it wrote is somewhere.
func (c *check) replaced(r *record, column string) bool {
	after, left := r.After[column]
	if r.Acked || !left {
		return true
	}
	return c.isWell(r.Key, column, after)
}
