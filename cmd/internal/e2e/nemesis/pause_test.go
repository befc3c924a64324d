//go:build linux && slow

package nemesis

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// The waiters of testdata/pause: who waits, and for what.
var waiters = []string{"step-timer", "step-reply", "object-timer", "object-reply"}

const (
	tasksPerWaiter = 18 // enough for one node to have some of each
	// lateTime is how long a resumed node gets to do what it must not.
	lateTime = 3 * time.Second
)

// TestPause pauses a node beyond its lease while workflow steps and objects wait on it. Other nodes
// finish their work. When the node continues, its timers fire and its replies arrive, but nothing
// new may leave it: no call of an object, KV, R2 or D1, and no fetch.
func TestPause(t *testing.T) {
	needsNemesis(t)
	for _, lease := range []string{"clock", "quorum"} {
		t.Run(lease, func(t *testing.T) {
			c := startCluster(t, 3, 16, withWorkers("--lease", lease)...)
			c.deploy(t, "pause")
			c.waitSettled(t, time.Minute)
			s := &pause{t: t, c: c, witness: startWitness(t), row: results(t)}
			s.must(c.nodes[0], "prepare", "")

			s.run()
			report.add(s.row)
		})
	}
}

// pause is the state of TestPause.
type pause struct {
	t       *testing.T
	c       *cluster
	witness *witness
	row     row
}

func (s *pause) run() {
	t, w := s.t, s.witness
	var tasks []string
	for _, waiter := range waiters {
		for i := range tasksPerWaiter {
			tasks = append(tasks, fmt.Sprintf("%s-%d", waiter, i))
		}
	}
	stopCalls := s.begin(tasks)
	victim := w.busiest(s.c.nodes)

	w.startTimers()
	pass(t, timerDelay/4)
	victim.running(t)
	victim.Signal(syscall.SIGSTOP)
	caught := w.paused(victim)
	s.row.faults["stop"]++

	s.finishWithout(victim, caught)
	pass(t, timerDelay) // all of its timers are due
	victim.Signal(syscall.SIGCONT)
	s.c.waitWhole(t, time.Minute)
	pass(t, lateTime)
	stopCalls()

	s.check(caught)
}

// begin starts the tasks, and waits until each has reached the witness.
func (s *pause) begin(tasks []string) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var calls sync.WaitGroup
	for _, task := range tasks {
		action, _, _ := strings.Cut(task, "-")
		calls.Go(func() {
			_ = persist(s.t, time.Minute, func() error { // a task that never begins fails below
				_, err := s.visit(ctx, anyOf(s.c.nodes), action, task)
				if s.witness.hasSeen(task) {
					return nil
				}
				return err
			})
		})
	}
	stop = func() {
		cancel()
		calls.Wait()
	}
	s.t.Cleanup(stop)

	err := persist(s.t, time.Minute, func() error {
		for _, task := range tasks {
			if !s.witness.hasSeen(task) {
				return fmt.Errorf("the task %s has not begun", task)
			}
		}
		return nil
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return stop
}

// finishWithout waits until other nodes have done the tasks of the caught attempts, which shows
// that the victim's leases have ended, and that an owner's marks arrive. Workflows resume by
// themselves, and objects are called again.
func (s *pause) finishWithout(victim *process, caught []attempt) {
	other := s.c.nodes[victim.number%len(s.c.nodes)]
	for _, a := range caught {
		if strings.HasPrefix(a.task, "object") {
			s.must(other, "object", a.task)
		}
	}

	err := persist(s.t, time.Minute, func() error {
		places := s.marks(other)
		for _, a := range caught {
			for place, marks := range places {
				isTasks := func(mark string) bool { return strings.HasPrefix(mark, a.task+".") }
				if !slices.ContainsFunc(marks, isTasks) {
					return fmt.Errorf("no other node did %s: %s has no mark", a.task, place)
				}
			}
		}
		return nil
	})
	if err != nil {
		s.t.Fatal(err)
	}
}

// check fails if a caught attempt has left its mark anywhere.
func (s *pause) check(caught []attempt) {
	places := s.marks(s.c.nodes[0])
	waiting, late := map[string]int{}, map[string]int{}
	for _, a := range caught {
		waiting[a.waiter()]++
		for place, marks := range places {
			if slices.Contains(marks, a.mark) {
				late[a.waiter()+" to "+place]++
				s.row.violations++
			}
		}
	}
	for _, marks := range places {
		s.row.calls += len(marks)
	}

	remark(s.t, "waiting on the paused node: %s", counted(waiting, ", "))
	if len(waiting) < len(waiters) {
		s.t.Errorf("nothing is shown: the pause did not catch each of %v", waiters)
	}
	if len(late) > 0 {
		s.t.Errorf("new requests left the former owner: %s", counted(late, ", "))
	}
}

// marks returns the marks by the place that has them.
func (s *pause) marks(p *process) map[string][]string {
	places := map[string][]string{"fetch": s.witness.fetched()}
	if err := json.Unmarshal([]byte(s.must(p, "marks", "")), &places); err != nil {
		s.t.Fatal(err)
	}
	return places
}

func (s *pause) visit(ctx context.Context, p *process, action, task string) (string, error) {
	body := fmt.Sprintf(`{"witness": %q, "name": %q}`, s.witness.url, task)
	return p.visit(ctx, http.MethodPost, "/"+action, body)
}

// must repeats an action of the Worker until it succeeds.
func (s *pause) must(p *process, action, task string) (reply string) {
	s.t.Helper()
	err := persist(s.t, time.Minute, func() (err error) {
		ctx, cancel := context.WithTimeout(s.t.Context(), callLimit)
		defer cancel()
		reply, err = s.visit(ctx, p, action, task)
		return err
	})
	if err != nil {
		s.t.Fatalf("%s %s: %v", action, task, err)
	}
	return reply
}
