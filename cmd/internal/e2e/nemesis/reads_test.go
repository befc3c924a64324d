//go:build linux && slow

package nemesis

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
	"github.com/ringfence/ringfence/transport/client"
)

var readsTime = flag.Duration("nemesis.reads", 40*time.Second, "how long TestReads fails reads")

var (
	readErrnos = []string{"EIO", "ENOMEM", "EMFILE"}
	keyKinds   = []string{"GoKeys", "JSKeys"}
	sqlKinds   = []string{"GoSQL", "JSSQL", "D1"}
)

const (
	banksPerKind = 2
	burstTime    = 2 * time.Second
	// readsOvertime is how much longer the faults continue while some have not reached their aim.
	readsOvertime = 2 * time.Minute
	// recoveryLimit outlasts a quarantine, which may follow when nodes end.
	recoveryLimit = 90 * time.Second
)

// workload is a bank or a shelf. repeat retries a call that must succeed.
type workload interface {
	fmt.Stringer
	fill(repeat func(func() error) error) error
	work()
	check(repeat func(func() error) error) error
}

// TestReads makes reads and opens of table and blob files fail in bursts, under Go objects and
// Workers whose events span several keys and rows. No event may be torn, no answer wrong, no
// acknowledged write lost and no database damaged.
func TestReads(t *testing.T) {
	needsNemesis(t)
	needsTracing(t)
	// Tracing slows a node down, which must not cost it its leases all the time.
	c := newCluster(t, 16, withWorkers("--timing", "slow")...)
	c.binary, c.env = os.Args[0], []string{nodeEnv + "=1"}
	c.form(t, 3)
	c.deploy(t, "banks")
	r := newReads(t, c)

	r.each(func(w workload) {
		if err := w.fill(r.repeat); err != nil {
			t.Errorf("cannot fill %v: %v", w, err)
		}
	})
	if t.Failed() {
		return
	}
	for _, p := range c.nodes { // a start moves the WAL into table and blob files
		r.restart(p)
		p.waitServing(t)
	}

	stop := r.startCallers()
	began := time.Now()
	for round := 0; time.Since(began) < *readsTime+r.overtime(); round++ {
		r.round(round)
	}
	stop()
	remark(t, "faults for %v; %d planned restarts, %d after a node had ended itself",
		time.Since(began).Round(time.Second), r.restarts, r.deaths)

	r.check()
}

// reads is the state of TestReads.
type reads struct {
	t         *testing.T
	c         *cluster
	workloads []workload
	tally     *tally
	row       row

	restarts, deaths int
}

func newReads(t *testing.T, c *cluster) *reads {
	t.Helper()
	cl, err := client.Dial(t.Context(), c.servers(), options())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)

	r := &reads{t: t, c: c, tally: &tally{hit: map[string]int{}}, row: results(t)}
	for _, kind := range slices.Concat(keyKinds, sqlKinds) {
		for key := range banksPerKind {
			r.workloads = append(r.workloads,
				&bank{kind: kind, key: strconv.Itoa(key), cl: cl, nodes: c.nodes, tally: r.tally})
		}
	}
	for _, kind := range []string{"KV", "R2"} {
		r.workloads = append(r.workloads, &shelf{kind: kind, nodes: c.nodes, tally: r.tally})
	}
	return r
}

func (r *reads) each(do func(workload)) {
	var all sync.WaitGroup
	for _, w := range r.workloads {
		all.Go(func() { do(w) })
	}
	all.Wait()
}

func (r *reads) repeat(try func() error) error { return persist(r.t, recoveryLimit, try) }

// startCallers starts two callers for each bank, so that events share commits, and one for each
// shelf.
func (r *reads) startCallers() (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	var callers sync.WaitGroup
	for _, w := range r.workloads {
		_, isBank := w.(*bank)
		for range 1 + boolInt(isBank) {
			callers.Go(func() {
				for ; ctx.Err() == nil; pass(r.t, rand.N(120*time.Millisecond)) {
					w.work()
				}
			})
		}
	}
	stop = func() {
		cancel()
		callers.Wait()
	}
	r.t.Cleanup(stop)
	return stop
}

// round restarts one node, which empties its caches and moves its shards to nodes that have not
// read them lately. Then reads fail on all nodes, in every other round while that node starts, and
// afterwards on a single node, so that the others can take its shards.
func (r *reads) round(n int) {
	nodes := r.c.nodes
	cold := nodes[n%len(nodes)]
	r.restart(cold)
	if n%2 == 0 {
		r.awaitServing()
	}

	r.burst(nodes, readErrnos[n/2%len(readErrnos)])
	r.awaitServing()
	r.burst([]*process{anyOf(nodes)}, anyOf(readErrnos))
	r.awaitServing()
}

func (r *reads) restart(p *process) {
	p.stop(r.t)
	p.start(r.t)
	r.restarts++
}

// awaitServing waits until all nodes serve. As a supervisor would, it starts those that have ended.
func (r *reads) awaitServing() {
	r.t.Helper()
	err := r.repeat(func() (err error) {
		for _, p := range r.c.nodes {
			if !p.Runs() {
				r.t.Logf("node %d ended itself: %s", p.number, p.lastWords(r.t))
				r.deaths++
				p.start(r.t)
			}
			if !p.servesWithin(0) {
				err = fmt.Errorf("node %d does not serve; see %s", p.number, p.log)
			}
		}
		return err
	})
	if err != nil {
		r.t.Fatal(err)
	}
}

// injectedRead matches a line of strace, such as "pread64(7, …) = -1 EIO (…) (INJECTED)".
var injectedRead = regexp.MustCompile(`(?m)(pread64|openat)\b.* = -1 (E[A-Z]+) .*\(INJECTED\)$`)

// burst makes some of the nodes' reads and opens of their present table and blob files fail.
func (r *reads) burst(victims []*process, errno string) {
	t := r.t
	t.Helper()
	traces := map[string]*cmdtest.Process{}
	for _, p := range victims {
		out := filepath.Join(r.c.dir, fmt.Sprintf("strace%d.log", p.number))
		every := anyOf([]int{1, 2, 3, 5, 9}) // strace counts for each thread
		fault := fmt.Sprintf("error=%s:when=%d+%d", errno, 1+rand.IntN(every), every)
		args := []string{"-o", out, "-e", "trace=pread64,openat", "-e", "status=failed", "-e",
			"inject=pread64,openat:" + fault}
		files := p.dataFiles(t)
		if len(files) == 0 { // it is being rebuilt; without paths, all files would fail
			continue
		}
		for _, f := range files {
			args = append(args, "-P", f)
		}

		strace, err := rig.Trace(t, p.Process, args...)
		if err != nil {
			if !p.EndsWithin(time.Second) {
				t.Fatal(err)
			}
			continue
		}
		traces[out] = strace
	}

	pass(t, burstTime)
	for _, strace := range traces {
		strace.Halt(os.Kill)
	}

	for out := range traces {
		b, err := os.ReadFile(out)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range injectedRead.FindAllSubmatch(b, -1) {
			r.row.faults[fmt.Sprintf("%s on %s", m[2], m[1])]++
		}
	}
}

func (p *process) dataFiles(t *testing.T) (files []string) {
	t.Helper()
	for _, pattern := range []string{"*.sst", "*.blob"} {
		found, err := filepath.Glob(filepath.Join(p.c.data(p.number), "db", pattern))
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, found...)
	}
	return files
}

// unreached lists what the faults have yet to reach before the scenario shows anything.
func (r *reads) unreached() (missing []string) {
	opens := 0
	for _, errno := range readErrnos {
		opens += r.row.faults[errno+" on openat"]
		if r.row.faults[errno+" on pread64"] == 0 {
			missing = append(missing, "a read with "+errno)
		}
	}
	if opens == 0 {
		missing = append(missing, "an open")
	}

	r.tally.mu.Lock()
	defer r.tally.mu.Unlock()
	for kind, n := range r.tally.hit {
		if n == 0 {
			missing = append(missing, "an event of "+kind)
		}
	}
	return missing
}

func (r *reads) overtime() time.Duration {
	if len(r.unreached()) == 0 {
		return 0
	}
	return readsOvertime
}

// check checks all answers and the stored data, and adds a row to the table.
func (r *reads) check() {
	t := r.t
	t.Helper()
	if missing := r.unreached(); len(missing) > 0 {
		t.Errorf("nothing is shown: no fault reached %s", strings.Join(missing, ", "))
	}

	// The last answers must come from the files too, not from a cache that hides their damage.
	for _, p := range r.c.nodes {
		r.awaitServing()
		r.restart(p)
	}
	r.awaitServing()
	r.c.waitWhole(t, recoveryLimit)

	var mu sync.Mutex
	violation := func(format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		r.row.violations++
		t.Errorf(format, args...)
	}
	r.each(func(w workload) {
		if err := w.check(r.repeat); err != nil {
			violation("%v: %v", w, err)
		}
	})
	if err := r.tally.malformed; err != nil {
		violation("a caller was told that its database is damaged: %v", err)
	}
	if err := r.verifyDatabases(); err != nil {
		violation("ringfence verify --sql: %v", err)
	}

	remark(t, "events that a failed read reached: %s", counted(r.tally.hit, ", "))
	r.row.calls, r.row.failed, r.row.longest = r.tally.calls, r.tally.failed, r.tally.longest
	report.add(r.row)
}

func (r *reads) verifyDatabases() error {
	var stderr bytes.Buffer
	verify := exec.CommandContext(r.t.Context(), binary, "verify", "--sql", "--json", "--server",
		r.c.servers()[0])
	verify.Stderr = &stderr
	out, err := verify.Output()
	if err != nil {
		return fmt.Errorf("%w\n%s%s", err, out, stderr.Bytes())
	}

	var result struct{ Checked int }
	if err := json.Unmarshal(out, &result); err != nil {
		return err
	}
	if want := len(sqlKinds) * banksPerKind; result.Checked != want {
		return fmt.Errorf("it checked %d databases, want %d", result.Checked, want)
	}
	remark(r.t, "all %d SQL databases are intact", result.Checked)
	return nil
}

// tally adds up the calls of all workloads.
type tally struct {
	mu        sync.Mutex
	calls     int
	longest   time.Duration
	failed    failures
	hit       map[string]int // events that failed for a read, by kind of workload
	malformed error
}

// count adds a call that has just ended. Only an error's text passes through a Worker.
func (y *tally) count(kind string, began time.Time, result *error) {
	y.mu.Lock()
	defer y.mu.Unlock()
	err := *result
	y.calls++
	y.longest = max(y.longest, time.Since(began))
	y.hit[kind] += boolInt(err != nil && strings.Contains(err.Error(), "storage failed"))
	if err == nil {
		return
	}

	if strings.Contains(err.Error(), "malformed") {
		y.malformed = fmt.Errorf("%s: %w", kind, err)
	}
	if e, ok := errors.AsType[*actor.Error](err); ok {
		y.failed.add(fmt.Sprintf("%s, %s", e.Code, e.Outcome), 1)
	} else {
		y.failed.add("requests to the Worker", 1)
	}
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}
