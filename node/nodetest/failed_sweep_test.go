package nodetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/stores/cron"
	"github.com/ringfence/ringfence/actor/workers/stores/d1"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/actor/workers/stores/queue"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
	"github.com/ringfence/ringfence/actor/workers/workflow"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/client"
)

// These tests fail each operation on a node's storage in turn, under the workloads of
// failed_workloads_test.go. A round of a workload adds 1 to several numbers, some of them in work
// that follows the call. So its model is one number, which they must all equal.

// sweepTime is how long the work that follows a call may take, with one failure and its retry.
const sweepTime = 20 * time.Second

// quietTime lies between two rounds. Deaths in a shorter time would quarantine their object.
const quietTime = 11 * time.Minute

// sweep is a cluster of one node, with the model of each workload.
type sweep struct {
	*Cluster
	model   map[workload]int
	rounds  int
	started chan *client.Client // gives the engine the client of its node
	fault   string              // of the current round, for messages
}

func runSweep(t *testing.T, withWorker bool, test func(*sweep)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &sweep{Cluster: &Cluster{t: t, classes: []actor.Class{tellerClass, errandClass}},
			model: map[workload]int{}, started: make(chan *client.Client, 1)}
		if withWorker {
			s.prepare = s.prepareWorkers(t)
		}
		s.form(1, 2)
		s.started <- s.Node(0).Client()

		if withWorker {
			if _, err := deploy.Deploy(t.Context(), s.Client(), clerkProject(),
				deploy.Options{}); err != nil {
				t.Fatal(err)
			}
		}
		test(s)
	})
}

// prepareWorkers returns a Cluster.prepare for nodes that have all the classes of --workers.
func (s *sweep) prepareWorkers(t *testing.T) func(*member) []actor.Class {
	closeLast := func() {}
	t.Cleanup(func() { closeLast() })

	return func(m *member) []actor.Class {
		closeLast()
		started := s.started
		own := sync.OnceValue(func() *client.Client { return <-started })
		object := func(id actor.ID) actor.Ref { return own().Object(id.Class, id.Key) }

		table := deploy.NewFollower(m.cfg.Logger)
		rt := js.New(js.Config{Source: table, Isolates: 1, Logger: m.cfg.Logger, Objects: object,
			NodeObjects: object})
		table.SetEngine(rt)
		m.wired().Workers, closeLast = table, rt.Close

		triggers := &trigger.Process{Table: table, Run: rt.Event}
		return []actor.Class{rt.Class(), d1.Class, kv.NewClass(nil), r2.NewClass(nil), r2.BlobClass,
			cron.NewClass(triggers), queue.NewClass(triggers), workflow.NewClass(&workflow.Process{
				Triggers: triggers, Table: table, IsShortOfMemory: rt.IsShortOfMemory})}
	}
}

// reboot starts the node again after some time, with no object and no database in memory. A node
// that a failed read keeps from starting gets a second try, as from a supervisor.
func (s *sweep) reboot(down time.Duration) {
	m := s.members[0]
	for range 2 {
		m.cancel()
		<-m.done
		if m.killed.Load() {
			m.restore()
			m.host.Plug()
		}

		pass(down)
		s.started = make(chan *client.Client, 1)
		s.run(m)
		s.started <- m.n.Client()
		select {
		case <-m.n.Serving():
			return
		case <-m.done:
		case <-time.After(serveTime):
			s.t.Fatalf("%s: the node neither serves nor ends", s.fault)
		}
	}
	s.t.Fatalf("%s: the node does not start: %v", s.fault, m.err)
}

// pass lets virtual time pass, in which the node does its work.
func pass(d time.Duration) { <-time.After(d) }

// call runs one round, and checks its answer. known is false if the round may have had its effect.
func (s *sweep) call(w workload) (known bool) {
	ctx, cancel := context.WithTimeout(s.t.Context(), sweepTime)
	defer cancel()
	s.rounds++
	var opts []actor.CallOption
	if w.name == "keyed" {
		opts = append(opts, actor.Idempotent(fmt.Sprint(s.rounds)))
	}

	found, err := actor.Call[int](ctx, w.ref(s.Cluster), w.method("Round"), w.name, opts...)
	if err == nil {
		if found != s.model[w] {
			s.t.Fatalf("%v, %s: the round has found %d, want %d", w, s.fault, found, s.model[w])
		}
		s.model[w]++
		return true
	}

	if s.fault == "" {
		s.t.Fatalf("%v without a fault: %v", w, err)
	}
	e, _ := errors.AsType[*actor.Error](err)
	return e != nil && e.Outcome == actor.DidNotRun
}

func (s *sweep) count(w workload) ([]int, error) {
	return actor.Call[[]int](s.t.Context(), w.ref(s.Cluster), w.method("Count"), w.name)
}

// check waits until the numbers of a workload equal the model. Unless known is set, they may all be
// one more.
func (s *sweep) check(w workload, known bool) {
	s.t.Helper()
	if !known {
		pass(sweepTime)
	}

	s.waitFor(2*sweepTime, fmt.Sprintf("%v, %s: the model is %d", w, s.fault, s.model[w]),
		func() string {
			got, err := s.count(w)
			if err != nil {
				s.t.Fatalf("%v, %s: a later call fails: %v", w, s.fault, err)
			}
			least, most := slices.Min(got), slices.Max(got)
			if !known && least == s.model[w]+1 {
				s.model[w]++
				known = true
			}
			if least != s.model[w] || most != least {
				pass(time.Second)
				return fmt.Sprint("the numbers are ", got)
			}
			return ""
		})
}

// failRead runs during, and fails the nth read meanwhile. It returns the number of reads.
func (s *sweep) failRead(n int, during func()) int { return s.failReads(n, 1, during) }

// failBurst is failRead, and fails the next two reads too: those that handle the first failure.
func (s *sweep) failBurst(n int, during func()) int { return s.failReads(n, 3, during) }

func (s *sweep) failReads(n, count int, during func()) int {
	var reads atomic.Int64
	var first atomic.Value
	s.fault = ""
	if n > 0 {
		s.fault = fmt.Sprint("read ", n)
	}
	s.BeforeRead(func(key []byte) error {
		if i := int(reads.Add(1)); n == 0 || i < n || i >= n+count {
			return nil
		}
		first.CompareAndSwap(nil, shard.DescribeKey(key))
		return syscall.EIO
	})
	during()
	s.BeforeRead(nil)

	if key := first.Load(); key != nil {
		s.fault += fmt.Sprintf(" (%s)", key)
	}
	return int(reads.Load())
}

// failWrite runs during, and fails the nth change of the disk meanwhile, which ends the node. It
// returns the number of changes.
func (s *sweep) failWrite(n int, during func()) int {
	const never = 1 << 30
	s.fault = ""
	if n > 0 {
		s.fault = fmt.Sprint("write ", n)
	} else {
		n = never
	}
	s.KillAt(0, n)
	during()

	left := s.CancelKill(0)
	if s.members[0].killed.Load() {
		s.reboot(0)
	}
	return n - left
}

// eachPoint calls round without a failure, with n = 0, to learn the number of points. Then it calls
// it for a sample of them, or for all at the large size.
func (s *sweep) eachPoint(least int, round func(n int) (points int)) {
	points := round(0)
	if points < least {
		s.t.Fatalf("only %d points, want %d or more", points, least)
	}

	tried := slowtest.Sample(points, 1)
	for _, n := range tried {
		round(n)
	}
	s.t.Logf("tried %d of %d points", len(tried), points)
}

// sweepWorkloads calls round for the points of each workload, on a node that has just started.
func sweepWorkloads(t *testing.T, round func(s *sweep, w workload, n int) (points int)) {
	t.Parallel()
	for _, w := range workloads {
		t.Run(w.String(), func(t *testing.T) {
			runSweep(t, w.class == clerkClass, func(s *sweep) {
				s.check(w, s.call(w))
				s.eachPoint(2, func(n int) int {
					s.reboot(quietTime)
					pass(time.Second) // the reads of the start have a test of their own
					return round(s, w, n)
				})

				s.reboot(0)
				s.check(w, true)
			})
		})
	}
}

// sweepRounds fails the operations of a round, and of the work that follows it.
func sweepRounds(t *testing.T, fail func(s *sweep, n int, during func()) int) {
	sweepWorkloads(t, func(s *sweep, w workload, n int) int {
		var known bool
		points := fail(s, n, func() {
			known = s.call(w)
			pass(3 * time.Second)
		})
		s.check(w, known)
		return points
	})
}

func TestNoFailedReadTearsAnEvent(t *testing.T) { sweepRounds(t, (*sweep).failRead) }

func TestNoFailedWriteTearsAnEvent(t *testing.T) { sweepRounds(t, (*sweep).failWrite) }

func TestNoFailedReadsInARowTearAnEvent(t *testing.T) {
	slowtest.Only(t)
	sweepRounds(t, (*sweep).failBurst)
}

func TestNoFailedReadChangesAnAnswer(t *testing.T) {
	slowtest.Only(t)
	sweepWorkloads(t, func(s *sweep, w workload, n int) int {
		var got []int
		var err error
		points := s.failRead(n, func() { got, err = s.count(w) })
		if err == nil && (slices.Min(got) != s.model[w] || slices.Max(got) != s.model[w]) {
			s.t.Errorf("%v, %s: the numbers are %v, want %d", w, s.fault, got, s.model[w])
		}
		s.check(w, true)
		return points
	})
}

func TestNoFailedReadAtTheStartLosesWaitingWork(t *testing.T) {
	waiting := slices.DeleteFunc(slices.Clone(workloads), func(w workload) bool { return !w.waits })
	runSweep(t, true, func(s *sweep) {
		s.eachPoint(50, func(n int) int {
			for _, w := range waiting {
				s.call(w)
			}
			points := s.failRead(n, func() {
				s.reboot(0)
				pass(3 * time.Second)
			})
			for _, w := range waiting {
				s.check(w, true)
			}
			s.fault = ""
			return points
		})
	})
}

func TestRestartsInGoodOrderQuarantineNothing(t *testing.T) {
	runSweep(t, false, func(s *sweep) {
		w := workloads[0]
		for range 25 {
			s.check(w, s.call(w))
			s.reboot(0)
		}
	})
}
