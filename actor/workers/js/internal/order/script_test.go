package order

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/script"
)

// TestScripts plays the files in testdata. A line is a command, and the indented lines are its
// output.
//
//	open SCOPE [PARENT]   an event, or a critical section
//	post SCOPE NAME       a callback of what was begun in the scope
//	timer SCOPE ID AT     sets a timer, whose callback is named by its ID
//	clear ID
//	time NOW              fires timers
//	run SCOPE             takes its callbacks
//	end SCOPE
//	task SCOPE            the task begins; end-task ends it
func TestScripts(t *testing.T) {
	script.Play(t, "testdata/*.txt", func(t *testing.T, text string) string {
		p := player{scopes: map[string]*Scope[string]{}}
		for line := range strings.Lines(text) {
			if strings.HasPrefix(line, " ") {
				continue
			}
			p.out.WriteString(line)
			if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
				p.do(t, append(words, ""))
			}
		}
		return p.out.String()
	})
}

type player struct {
	loop   Loop[string]
	scopes map[string]*Scope[string]
	out    strings.Builder
}

func (p *player) do(t *testing.T, w []string) {
	l, s := &p.loop, p.scopes[w[1]]
	number := func(i int) int { n, _ := strconv.Atoi(w[i]); return n }
	switch w[0] {
	case "open", "task":
		p.scopes[w[1]] = &Scope[string]{Parent: p.scopes[w[2]], Data: w[1]}
		if w[0] == "task" {
			l.BeginTask(p.scopes[w[1]])
		}
	case "post":
		p.woken(l.Post(s, w[2]))
	case "timer":
		l.SetTimer(s, number(2), int64(number(3)), w[2])
	case "clear":
		l.ClearTimer(number(1))
	case "time":
		p.woken(l.Fire(int64(number(1)))...)
	case "run":
		for c, ok := s.Next(); ok; c, ok = s.Next() {
			fmt.Fprintln(&p.out, "  runs", c)
			p.woken(l.PostDue())
		}
	case "end":
		l.End(s)
	case "end-task":
		l.EndTask(s)
	default:
		t.Fatalf("unknown command %q", w)
	}
	if l.NeedsTask() {
		fmt.Fprintln(&p.out, "  starts a task")
	}
}

func (p *player) woken(scopes ...*Scope[string]) {
	for _, s := range scopes {
		if s != nil {
			fmt.Fprintln(&p.out, "  wakes", s.Data)
		}
	}
}

func TestPendingIsBounded(t *testing.T) {
	var l Loop[int]
	for id := range MaxPending - 1 {
		l.SetTimer(nil, id, 1, id)
	}
	if !l.Begin() || l.Begin() || l.SetTimer(nil, -1, 1, 0) {
		t.Error("the limit is not at MaxPending")
	}
	l.Complete()
	l.Fire(1)
	if l.Pending() != 0 {
		t.Errorf("%d are pending", l.Pending())
	}
}
