//go:build linux && slow

package nemesis

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringfence/ringfence/actor"
)

// memoryRoom is how much a node's memory may still grow.
const memoryRoom = 48 << 20

// TestMemory makes the busiest node run out of memory while it works.
func TestMemory(t *testing.T) {
	needsNemesis(t)
	c := startCluster(t, 3, 64)
	t.Run("ended by the kernel", func(t *testing.T) {
		g := newMemoryGroup(t)
		runOut(t, c, func(p *process) { g.hold(t, p) }, func(p *process) {
			if s, ok := p.Cmd.ProcessState.Sys().(syscall.WaitStatus); !ok ||
				s.Signal() != syscall.SIGKILL {
				t.Errorf("node %d ended with %v, want a kill by the kernel", p.number,
					p.Cmd.ProcessState)
			}
			g.wantKill(t)
		})
	})
	t.Run("none to be had", func(t *testing.T) {
		runOut(t, c, func(p *process) {
			if err := unix.Prlimit(p.Cmd.Process.Pid, unix.RLIMIT_AS,
				&unix.Rlimit{Cur: p.addresses(t) + memoryRoom, Max: unix.RLIM_INFINITY},
				nil); err != nil {
				t.Fatal(err)
			}
		}, func(p *process) {
			if code := p.Cmd.ProcessState.ExitCode(); code == 0 || !outOfMemory.Match(p.lines(t)) {
				t.Errorf(
					"node %d ended with %v, and its log should say that there was no memory; see %s",
					p.number, p.Cmd.ProcessState, p.log,
				)
			}
		})
	})
}

// outOfMemory is the message of a Go program without memory.
var outOfMemory = regexp.MustCompile(
	`(?m)^(fatal error|runtime): .*(out of memory|cannot allocate memory|cannot reserve|mmap)`,
)

func runOut(t *testing.T, c *cluster, limit, judge func(p *process)) {
	u := startUser(t, c)
	for round := range rounds(3, 10) {
		victim, keys := u.busiest()
		// The large calls do crash their node. A counter that got them in each round would rightly
		// be quarantined, and so each round has its own.
		spares := u.sparesOn(victim, round)
		victim.running(t)
		had := victim.usage(t).rss
		limit(victim)
		from := now()
		took := u.devour(victim, spares)
		u.more(2 * counters)
		u.fault("out of memory", from, keys)
		judge(victim)
		remark(t, "a node that had %.1f MB ended %v after large calls began", mb(had), ms(took))
		victim.start(t)
		victim.waitServing(t)
		c.waitWhole(t, 30*time.Second)
		u.more(2 * counters)
	}
	u.finish().wantOutages(t, silentLimit)
}

// sparesOn returns counters of a node that neither the load nor another round uses.
func (u *user) sparesOn(p *process, round int) (keys []int) {
	u.t.Helper()
	for i := range counters {
		key := (round+1)*counters + i
		w, err := u.where(key)
		if err != nil {
			u.t.Fatalf("where counter %d is: %v", key, err)
		}
		if w.Owner.Addr == listenAddr(p.number) {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		u.t.Fatalf("node %d owns no spare counter", p.number)
	}
	return keys
}

// devour sends large calls without writes to a node's counters until its process has ended.
func (u *user) devour(victim *process, keys []int) time.Duration {
	u.t.Helper()
	const size, atOnce = 1 << 20, 64
	ctx, cancel := context.WithCancel(u.t.Context())
	defer cancel()
	var eaters sync.WaitGroup
	began := time.Now()
	for i := range atOnce {
		eaters.Go(func() {
			data := bytes.Repeat([]byte{byte(i)}, size)
			for ctx.Err() == nil {
				got, err := actor.Call[[]byte](ctx, u.object(keys[i%len(keys)]), "Echo", data)
				if err == nil && !bytes.Equal(got, data) {
					u.violation("a counter echoed something else")
				}
			}
		})
	}
	select {
	case <-victim.Ended:
	case <-time.After(30 * time.Second):
		u.t.Errorf("node %d goes on after 30 s, with %.1f MB", victim.number,
			mb(victim.usage(u.t).rss))
		victim.Halt(os.Kill)
	}
	took := time.Since(began)
	cancel()
	eaters.Wait()
	return took
}

// addresses returns the size of a process's address space.
func (p *process) addresses(t *testing.T) uint64 {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.Cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	pages, err := strconv.ParseUint(strings.Fields(string(b))[0], 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return pages * uint64(os.Getpagesize())
}

// memoryGroup is a control group, version 1 or 2, whose processes the kernel ends when they exceed
// its memory limit.
type memoryGroup struct {
	dir           string
	limit, events string // files
	kills         int
}

// memoryRoots are the paths of control groups for memory, version 1 and 2.
var memoryRoots = []string{"/sys/fs/cgroup/memory", "/sys/fs/cgroup"}

// groupPrefix is followed by the process ID of the run.
const groupPrefix = "ringfence-nemesis-"

// removeStaleGroups removes the groups that killed runs have left.
func removeStaleGroups(root string) {
	entries, _ := os.ReadDir(root) // the machine may have the other version
	for _, e := range entries {
		var pid int
		_, err := fmt.Sscanf(e.Name(), groupPrefix+"%d", &pid)
		if err == nil && (pid == os.Getpid() || syscall.Kill(pid, 0) == syscall.ESRCH) {
			_ = os.Remove(filepath.Join(root, e.Name())) // another run may be quicker
		}
	}
}

func TestOnlyGroupsOfEndedRunsAreRemoved(t *testing.T) {
	root := t.TempDir()
	stays := map[string]bool{fmt.Sprint(groupPrefix, os.Getppid()): true, "other-1073741824": true,
		groupPrefix + "1073741824": false}
	for name := range stays {
		if err := os.Mkdir(filepath.Join(root, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	removeStaleGroups(root)
	for name, want := range stays {
		if _, err := os.Stat(filepath.Join(root, name)); (err == nil) != want {
			t.Errorf("%s: %v; want it to stay: %v", name, err, want)
		}
	}
}

func newMemoryGroup(t *testing.T) *memoryGroup {
	t.Helper()
	var errs []error
	for _, g := range []*memoryGroup{{limit: "memory.limit_in_bytes", events: "memory.oom_control"},
		{limit: "memory.max", events: "memory.events"}} {
		root := memoryRoots[len(errs)]
		removeStaleGroups(root)
		if len(errs) == 1 {
			// without this there is no limit
			_ = os.WriteFile(filepath.Join(root, "cgroup.subtree_control"), []byte("+memory"), 0)
		}
		g.dir = filepath.Join(root, fmt.Sprint(groupPrefix, os.Getpid()))
		err := os.Mkdir(g.dir, 0o755)
		if err == nil {
			t.Cleanup(func() {
				if err := os.Remove(g.dir); err != nil {
					t.Error(err)
				}
			})
			_, err = os.Stat(filepath.Join(g.dir, g.limit))
		}
		if err == nil {
			return g
		}
		errs = append(errs, err)
	}
	notRun(t, "this machine gives no control group that limits memory: %v", errors.Join(errs...))
	return nil
}

func (g *memoryGroup) write(t *testing.T, file, what string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(g.dir, file), []byte(what), 0); err != nil {
		t.Fatal(err)
	}
}

// hold puts a process into the group. Memory that it already has does not count.
func (g *memoryGroup) hold(t *testing.T, p *process) {
	t.Helper()
	g.write(t, g.limit, strconv.Itoa(memoryRoom))
	g.write(t, "cgroup.procs", strconv.Itoa(p.Cmd.Process.Pid))
}

// wantKill fails unless the kernel has ended one more process of the group.
func (g *memoryGroup) wantKill(t *testing.T) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(g.dir, g.events))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		if n, ok := strings.CutPrefix(strings.TrimSpace(line), "oom_kill "); ok {
			if n, err := strconv.Atoi(n); err != nil || n != g.kills+1 {
				t.Errorf("the kernel ended %d processes of the group, want %d: %v", n, g.kills+1,
					err)
			}
			g.kills++
			return
		}
	}
	t.Errorf("%s says nothing of kills:\n%s", g.events, b)
}
