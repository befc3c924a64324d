//go:build slow

package workerstest

import (
	"cmp"
	"context"
	_ "embed"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var (
	soakTime    = flag.Duration("soak.time", time.Minute, "how long the load of TestSoak lasts")
	soakObjects = flag.Int("soak.objects", 15_000, "how many objects of TestSoak keep 50 KB")
)

//go:embed testdata/soak.js
var soakWorker string

const soakProject = `{
  "name": "soak", "main": "worker.js", "compatibility_date": "2026-06-01",
  "limits": {"cpu_ms": 1000},
  "durable_objects": {"bindings": [{"name": "TENANTS", "class_name": "Tenant"}]},
  "migrations": [{"tag": "v1", "new_sqlite_classes": ["Tenant"]}]
}`

// nodeMiB is the memory of each node's imagined container.
const nodeMiB = 1024

// culprit is an object that breaks its isolates, by a leak or else by a loop.
type culprit struct {
	key, operation string
	leaks          bool
}

var culprits = []culprit{{"leaker", "leak", true}, {"looper", "loop", false}}

// Three nodes serve more objects than fit into their memory, with uploads, long polls, streams and
// deployments, while one object leaks and one loops.
func TestSoak(t *testing.T) {
	slowtest.Step(t, "soak")
	dir := t.TempDir()
	save(t, dir, files{"worker.js": soakWorker, "wrangler.json": soakProject})
	s := startSoak(t, dir, culprits)
	s.runLoad(*soakTime)
	s.checkRestart()
}

// startSoak starts the nodes, and deploys a project with these flags.
func startSoak(t *testing.T, dir string, culprits []culprit, flags ...string) *soak {
	breaks := &breakLog{culprits: culprits}
	c := startCluster(t, dir, 3, false, "slow", func(o *local.Options) {
		// As in sizing.md. The budget is the default of a node that has a real container.
		o.Env = append(o.Env, fmt.Sprintf("GOMEMLIMIT=%dMiB", nodeMiB*9/10))
		o.Flags = append(o.Flags, "--workers-budget", strconv.Itoa(nodeMiB<<20/3))
		o.Log = io.MultiWriter(o.Log, breaks)
	})
	c.does(append([]string{"deploy"}, flags...)...)
	return newSoak(c, breaks)
}

// runLoad sends the load and the deployments, and checks their outcome.
func (s *soak) runLoad(length time.Duration) {
	period := min(time.Minute, *soakTime/2)
	ctx, stop := context.WithTimeout(s.t.Context(), length)
	defer stop()
	s.start(ctx, *soakObjects, period)
	var deployments []span
	for next := time.Now().Add(period / 2); waitUntil(ctx, next); next = next.Add(period) {
		began, n := time.Now(), len(deployments)
		replace(s.t, s.project, "worker.js", fmt.Sprint("release ", n), fmt.Sprint("release ", n+1))
		s.does("deploy", immediate)
		s.answers("", "/release", fmt.Sprint("release ", n+1))
		deployments = append(deployments, span{began, time.Now()})
		s.checkMemory(fmt.Sprintf("deployment %d, which took %v", n+1,
			time.Since(began).Round(time.Second)))
	}
	s.running.Wait()
	s.checkMemory("the load")
	s.logPressure()
	s.checkAlarms()
	s.checkFailures(s.breaks.checkOffences(s.t), deployments)
	s.checkMemory("the last alarm")
}

// checkRestart kills the nodes, so that only the disks can remember the writes.
func (s *soak) checkRestart() {
	check(s.t, s.Kill())
	s.client.CloseIdleConnections()
	for _, n := range s.All {
		check(s.t, s.Start(n))
	}
	s.serving()
	s.checkWrites()
	s.checkMemory("a restart, and a read of every object")
}

type span struct{ from, to time.Time }

func (a span) overlaps(b span) bool { return !a.to.Before(b.from) && !b.to.Before(a.from) }

// offence is the break of an isolate, or a leak that has it replaced.
type offence struct {
	span
	node    int
	culprit string // a key, someLeak, or empty if the node has blamed an innocent object
	line    string
}

// breakLog finds the offences in the log of the nodes. Each write is a line.
type breakLog struct {
	culprits []culprit

	mu       sync.Mutex
	offences []offence
}

// someLeak is the culprit if a node can name none. Shares of memory are estimates, and garbage
// dilutes them on V8.
const someLeak = "some leak"

var (
	breakLine = regexp.MustCompile(`(\d+).*(isolate has broken|that has leaked|keeps leaving).*`)
	namesNone = regexp.MustCompile(`that has leaked|in="many instances together"`)
)

func (l *breakLog) Write(b []byte) (int, error) {
	if m := breakLine.FindStringSubmatch(string(b)); m != nil {
		// The line and the failures that it explains travel different ways.
		now := time.Now()
		o := offence{span: span{now.Add(-time.Second), now.Add(time.Second)}, line: m[0]}
		o.node, _ = strconv.Atoi(m[1]) // digits
		if namesNone.MatchString(o.line) {
			o.culprit = someLeak
		}
		for _, c := range l.culprits {
			if strings.Contains(o.line, c.key) {
				o.culprit = c.key
			}
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.offences = append(l.offences, o)
	}
	return len(b), nil
}

func (l *breakLog) find(culprit string) []offence {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.offences),
		func(o offence) bool { return o.culprit != culprit })
}

// checkOffences returns the first offence of each culprit on each node.
func (l *breakLog) checkOffences(t *testing.T) []offence {
	for _, o := range l.find("") {
		t.Errorf("an innocent object is blamed: %s", o.line)
	}

	first, leakers := l.find(someLeak), 0
	unnamed := len(first)
	for _, c := range l.culprits {
		if c.leaks {
			leakers++
		}
		all, nodes := l.find(c.key), map[int]bool{}
		for _, o := range all {
			if !nodes[o.node] {
				nodes[o.node], first = true, append(first, o)
			}
		}
		t.Logf("the %s has cost %d isolates", c.key, len(all))
	}
	if unnamed > leakers { // after one, a leaker must be kept apart
		t.Errorf("%d leakers have cost %d shared isolates without being named", leakers, unnamed)
	}
	return first
}

// checkFailures excuses a call only if it met a first offence on its object's node, or if it was a
// long poll of old code that kept a new event waiting.
func (s *soak) checkFailures(first []offence, deployments []span) {
	owner := s.owners()
	excused, others := map[string]int{}, map[string][]failure{}
	for _, f := range s.failures {
		text := f.err.Error()
		switch {
		case slices.ContainsFunc(s.breaks.culprits, func(c culprit) bool { return c.key == f.key }):
		case f.operation == "listen" && strings.Contains(text, "its code was updated") &&
			slices.ContainsFunc(deployments, f.overlaps):
			excused["long polls of old code"]++
		case slices.ContainsFunc(first, func(o offence) bool {
			return f.overlaps(o.span) &&
				owner(actor.ID{Class: "Tenant", Key: f.key}).Number == o.node
		}):
			excused["first offences"]++
		default:
			kind := f.operation + ": " + strings.ReplaceAll(text, f.key, "KEY")
			others[kind] = append(others[kind], f)
		}
	}
	s.t.Logf("answered: %v; failed with an excuse: %v", s.answered, excused)
	for _, kind := range slices.Sorted(maps.Keys(others)) {
		f := others[kind][0]
		s.t.Errorf("%d calls of %s (the first: %s, %s to %s)", len(others[kind]), kind, f.key,
			f.from.Format(time.StampMilli), f.to.Format(time.StampMilli))
	}
	for _, name := range []string{"write", "arm", "poll", "listen", "notify", "stream", "upload"} {
		if s.answered[name] == 0 {
			s.t.Errorf("no call of %s was answered", name)
		}
	}
}

// checkMemory reads the peak resident memory from the kernel, which misses no spike.
func (s *soak) checkMemory(after string) {
	var peaks []int
	for _, n := range s.All {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))
		check(s.t, err)
		_, rest, _ := strings.Cut(string(status), "VmHWM:")
		var kib int
		_, err = fmt.Sscan(rest, &kib)
		check(s.t, err)
		peaks = append(peaks, kib>>10)
	}
	s.t.Logf("peak memory after %s: %v MiB", after, peaks)
	if slices.Max(peaks) >= nodeMiB {
		s.t.Errorf("a node has passed %d MiB", nodeMiB)
	}
}

// logPressure shows whether the machine was fast enough to fill the budgets.
func (s *soak) logPressure() {
	for _, n := range s.All {
		s.t.Logf("node %d has evicted %d instances", n.Number,
			s.readWorkersMetric(n, "instances_evicted_total"))
	}
	cpu, err := s.CPU()
	check(s.t, err)
	s.t.Logf("the nodes have used %v of CPU time", cpu.Round(time.Second))
}

func (s *soak) checkAlarms() {
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	s.checkTenants(func(o *tenant) error {
		for o.operation == "arm" {
			n, err := s.ask(o.key, request{operation: "pending"})
			if err == nil && n == 0 {
				break
			}
			if !waitUntil(ctx, time.Now().Add(time.Second)) {
				return cmp.Or(err, errAlarmLost)
			}
		}
		return nil
	})
}

func (s *soak) checkWrites() {
	s.checkTenants(func(o *tenant) error {
		n, err := s.ask(o.key, request{operation: "read"})
		return cmp.Or(err, o.checkCount(n))
	})
}

// checkTenants runs a check on all objects. Each caller stops at its first error.
func (s *soak) checkTenants(check func(*tenant) error) {
	var callers sync.WaitGroup
	for share := range divide(s.tenants) {
		callers.Go(func() {
			for _, o := range share {
				if err := check(o); err != nil {
					s.t.Errorf("%s: %v", o.key, err)
					return
				}
			}
		})
	}
	callers.Wait()
}
