//go:build linux && slow

package nemesis

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
)

const syncs = "fsync,fdatasync,sync_file_range"

// inject makes strace change the fsyncs of a process from now on, as --inject of strace(1)
// describes.
func (p *process) inject(t *testing.T, what string) (strace *cmdtest.Process) {
	t.Helper()
	p.running(t)
	strace, err := rig.Trace(t, p.Process, "-o", "/dev/null", "-e", "trace="+syncs,
		"-e", "inject="+syncs+":"+what)
	if err != nil {
		t.Fatal(err)
	}
	return strace
}

// needsTracing ends a test if the machine does not allow tracing.
func needsTracing(t *testing.T) {
	t.Helper()
	needsTools(t, "strace")
	if out, err := exec.Command("strace", "-f", "-e", "trace=fsync",
		"true").CombinedOutput(); err != nil {
		notRun(t, "this machine lets no process trace another: %v: %s", err, out)
	}
}

// TestSync makes an fsync of the busiest node fail. Its process must end at once, because it cannot
// know what its disk holds.
func TestSync(t *testing.T) {
	needsNemesis(t)
	needsTracing(t)
	c := startCluster(t, 3, 64)
	u := startUser(t, c)
	for range rounds(2, 10) {
		victim, keys := u.busiest()
		from := now()
		victim.inject(t, "error=EIO")
		began := time.Now()
		victim.wantEnd(t, 10*time.Second, 1, "the process ends", "input/output error")
		remark(t, "the process ended %v after fsync began to fail", ms(time.Since(began)))
		u.more(2 * counters)
		u.fault("fsync error", from, keys)
		victim.start(t)
		victim.waitServing(t)
		c.waitWhole(t, 30*time.Second)
		u.more(2 * counters)
	}
	u.finish().wantOutages(t, silentLimit)
}

// TestSlowDisk makes every fsync of one node take a third of a second: first of the busiest node,
// then of another.
func TestSlowDisk(t *testing.T) {
	needsNemesis(t)
	needsTracing(t)
	c := startCluster(t, 3, 64)
	u := startUser(t, c)
	u.more(8 * counters)
	quiet := now()
	for i := range 2 {
		victim, keys := u.busiest()
		if i == 1 {
			victim = c.nodes[0]
			if owner, _ := u.busiest(); owner == victim {
				victim = c.nodes[1]
			}
			keys = u.ownedBy(victim)
		}
		var strace *cmdtest.Process
		d := u.disturb(
			"slow disk", func() { strace = victim.inject(t, "delay_enter=300000") },
			func() { strace.Halt(os.Kill) },
		)
		u.judges = append(u.judges, func(ops []op) {
			d.judge(verdict{ops: ops})
			before, during := othersP99(ops, keys, u.warm, quiet),
				othersP99(ops, keys, d.from, d.to)
			remark(
				t,
				"99 of 100 calls of objects that other nodes owned took less than %v before, and %v while node %d's disk was slow",
				ms(before), ms(during), victim.number,
			)
			wantWithin(t, "p99 of the objects that other nodes owned", during, 2*before+slowElsewhere)
		})
	}
	u.finish()
}

// slowElsewhere is the additional time of calls to objects on other nodes on two busy cores.
const slowElsewhere = 50 * time.Millisecond

// othersP99 returns the 99th percentile of the calls of other counters within a time.
func othersP99(ops []op, keys []int, from, to time.Duration) time.Duration {
	var all []time.Duration
	for _, o := range ops {
		if o.Start >= from && o.End <= to && !slices.Contains(keys, o.Key) {
			all = append(all, o.End-o.Start)
		}
	}
	slices.Sort(all)
	return quantile(all, 0.99)
}

// TestStarved gives one node a fifth of the processor time that it needs, in periods of a tenth of
// a second, as a container's quota does.
func TestStarved(t *testing.T) {
	needsNemesis(t)
	c := startCluster(t, 3, 64)
	u := startUser(t, c)
	victim, _ := u.busiest()
	stop, stopped := make(chan struct{}), make(chan struct{})
	d := u.disturb("starved of processor time", func() {
		go func() {
			defer close(stopped)
			for turn := time.NewTicker(100 * time.Millisecond); ; {
				victim.Signal(syscall.SIGCONT)
				pass(t, 20*time.Millisecond)
				select {
				case <-stop:
					turn.Stop()
					return
				default:
				}
				victim.Signal(syscall.SIGSTOP)
				<-turn.C
			}
		}()
	}, func() {
		close(stop)
		<-stopped
	})
	u.judges = append(u.judges, func(ops []op) { d.judge(verdict{ops: ops}) })
	u.finish()
}

// TestFiles forbids a node to open files. It goes on with its open files, or ends, and gives no
// wrong reply.
func TestFiles(t *testing.T) {
	needsNemesis(t)
	c := startCluster(t, 3, 64)
	u := startUser(t, c)
	victim, keys := u.busiest()
	var before unix.Rlimit
	victim.running(t)
	pid, open := victim.Cmd.Process.Pid, victim.usage(t).files
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &before); err != nil {
		t.Fatal(err)
	}
	from := now()
	// The limit applies to the numbers of new files, so files closed under the limit had higher
	// numbers.
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 4, Max: before.Max},
		nil); err != nil {
		t.Fatal(err)
	}
	refused := 0
	for range 5 { // connections that it cannot accept
		if _, err := status(listenAddr(victim.number)); err != nil {
			refused++
		}
		u.more(counters / 4)
	}
	u.fault("no more files", from, keys)
	if refused == 0 {
		t.Error("every new connection was taken: nothing is shown")
	}
	remark(t, "with %d files open and no more to be had, %d of 5 new connections got no answer",
		open, refused)
	select {
	case <-victim.Ended: // it had to open a file itself
		victim.wantEnd(t, time.Second, 1, "too many open files")
		remark(t, "the process ended: %s", victim.lastWords(t))
		victim.start(t)
		victim.waitServing(t)
	default:
		if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, &before, nil); err != nil &&
			!errors.Is(err, syscall.ESRCH) {
			t.Fatal(err)
		}
	}
	remark(t, "whole %v after", ms(c.waitWhole(t, 30*time.Second)))
	u.more(2 * counters)
	u.finish().wantOutages(t, silentLimit)
}
