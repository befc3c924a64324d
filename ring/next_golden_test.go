package ring

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/script"
)

// TestNextScripts plays the scripts in testdata/next. Each command is followed by the planner's
// steps, indented:
//
//	cluster NODES SHARDS REPLICAS    nodes 1…NODES form a cluster
//	admit N, leave N, lose N         a request to the sequencer from an operator or a timeout
//	die N, back N                    the node falls silent, or reports again
//	settle                           groups follow the rings until none arrives for a minute
//	until STEP                       like settle, but stop at the first ring containing STEP
//	joint 1, joint 0                 joint configurations now persist, or end immediately
//
// After "until", no group has seen the last ring yet. Every ring is checked as in the random test.
func TestNextScripts(t *testing.T) {
	script.Play(t, "testdata/next/*.txt", func(t *testing.T, text string) string {
		got := play(t, text)
		if again := play(t, text); again != got {
			t.Fatalf("the same story, told again:\n%s\nand before:\n%s", again, got)
		}
		return got
	})
}

func play(t *testing.T, story string) string {
	var out strings.Builder
	var c *toy
	for line := range strings.Lines(story) {
		line = strings.TrimRight(line, "\n")
		if strings.HasPrefix(line, " ") {
			continue // output from an earlier run
		}
		out.WriteString(line + "\n")
		if line == "" || line[0] == '#' {
			continue
		}
		var what string
		var n, shards, replicas int
		if _, err := fmt.Sscan(line, &what, &n, &shards, &replicas); what == "" ||
			what == "cluster" && err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if what == "cluster" {
			c = newToy(t, 1, n, shards, replicas)
			continue
		}
		id := NodeID(n)
		var r *Ring
		var err error
		switch what {
		case "admit":
			c.alive[id] = true
			r, err = c.ring.Admit(Member{ID: id, Addr: fmt.Sprintf("h%d:1", id)})
		case "leave":
			r, err = c.ring.Leave(id)
		case "lose":
			r, err = c.ring.Lose(id, c.facts())
		case "die", "back":
			c.alive[id] = what == "back"
		case "settle":
			c.story(&out, "")
		case "until":
			c.story(&out, strings.TrimSpace(strings.TrimPrefix(line, what)))
		case "joint":
			c.joint = n == 1
		default:
			t.Fatalf("%q is no command", line)
		}
		if err != nil {
			fmt.Fprintf(&out, "  refused: %v\n", err)
		} else if r != nil {
			c.accept(r, line)
		}
	}
	return out.String()
}

// story runs all groups and prints the steps, until a minute passes without one or a step of kind
// stop occurs.
func (c *toy) story(out *strings.Builder, stop string) {
	const pause = 500 * time.Millisecond
	for last := c.now; c.now-last < time.Minute; c.now += pause {
		for range 3 {
			for i := range c.groups {
				c.work(i)
			}
		}
		r, steps := c.next()
		if r == nil {
			continue
		}
		last = c.now
		c.accept(r, "next")
		fmt.Fprintf(out, "  %v, ring %d:\n", c.now, r.Epoch())
		stopped := false
		for _, s := range steps {
			fmt.Fprintf(out, "    %s\n", s)
			stopped = stopped || s.Kind.String() == stop
		}
		if stopped {
			return
		}
	}
	for _, m := range c.ring.Members() {
		holds, owns := 0, 0
		for s := range c.ring.Shards() {
			a := c.ring.Shard(ShardID(s))
			if _, ok := a.On(m.ID); ok {
				holds++
			}
			if a.Replicas[0].Node == m.ID {
				owns++
			}
		}
		_, system := c.ring.system.On(m.ID)
		fmt.Fprintf(out,
			"  %v: member %s is %s, holds %d shards, is preferred for %d, system shard %v\n", c.now,
			m.ID, m.State, holds, owns, system)
	}
}
