package clustertest

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

var (
	backupObjects = flag.Int("backup.objects", 500, "small objects of TestBackupThroughFaults")
	backupMB      = flag.Int("backup.mb", slowtest.Pick(4, 20),
		"size of its database; its queue has half of that")
)

// backupLoad writes to small objects, a database and a queue, and knows what it has written.
type backupLoad struct {
	t       *testing.T
	cl      *client.Client
	numbers []atomic.Int64 // the last one that each Several has acknowledged
	calls   atomic.Int64
}

// call repeats a call with its idempotency key until it succeeds.
func (l *backupLoad) call(class, key, method string, arg, result any, once string) {
	ctx, cancel := context.WithTimeout(l.t.Context(), 2*time.Minute)
	defer cancel()
	for {
		err := l.cl.Object(class, key).Call(ctx, method, arg, result, actor.Idempotent(once))
		if err == nil {
			l.calls.Add(1)
			return
		}
		if e, ok := errors.AsType[*actor.Error](err); ctx.Err() != nil || ok &&
			e.Outcome == actor.Ran {
			l.t.Errorf("%s/%s %s: %v", class, key, method, err)
			return
		}
	}
}

// write gives the next number to every step-th small object, until stop returns true.
func (l *backupLoad) write(first, step int, stop func() bool) {
	for i := first; i < len(l.numbers) && !stop(); i += step {
		n := l.numbers[i].Load() + 1
		l.call("Several", fmt.Sprint(i), "Write", n, nil, fmt.Sprint(n))
		l.numbers[i].Store(n)
	}
}

// Count adds one to the first row and the last, which are far apart.
func (s *Sheet) Count(ctx context.Context) error {
	_, err := s.db.Exec(ctx, `UPDATE cell SET note = coalesce(note + 0, 0) + 1
		WHERE x IN (1, (SELECT max(x) FROM cell))`)
	return err
}

// Check returns the number of rows if the database is sound, and Count has counted both rows.
func (s *Sheet) Check(ctx context.Context) (int, error) {
	return sqlite.One[int](ctx, s.db, `SELECT count(*) FROM cell WHERE
		(SELECT * FROM pragma_integrity_check) = 'ok' AND
		(SELECT note FROM cell WHERE x = 1) = (SELECT note FROM cell ORDER BY x DESC LIMIT 1)`)
}

// peakOf returns the highest resident memory of a process in KiB, or 0 if it has ended. The figure
// of wait4 would include this process, from before the exec.
func peakOf(p *os.Process) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Pid))
	kib := 0
	if _, rest, ok := strings.Cut(string(status), "VmHWM:"); ok {
		_, _ = fmt.Sscan(rest, &kib)
	}
	return kib
}

// peakMiB returns the highest resident memory of nodes since the last call.
func peakMiB(nodes ...*cmdtest.Node) (peaks []int) {
	for _, n := range nodes {
		peaks = append(peaks, peakOf(n.Cmd.Process)>>10)
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", n.Cmd.Process.Pid), []byte("5"), 0)
	}
	return peaks
}

// measured runs a command beside during, and logs its time and memory.
func measured(t *testing.T, during func(), args ...string) {
	t.Helper()
	c, began := cmdtest.Command(t.Context(), args...), time.Now()
	var out strings.Builder
	c.Stdout, c.Stderr = &out, &out
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	peak, ended := 0, make(chan error, 1)
	go func() {
		for now := peakOf(c.Process); now > 0; now = peakOf(c.Process) {
			peak = now
			time.Sleep(20 * time.Millisecond)
		}
		ended <- c.Wait()
	}()
	during()
	if err := <-ended; err != nil {
		t.Fatalf("%s: %v: %s", args[0], err, &out)
	}
	t.Logf("%s: %v, %d MiB", args[0], time.Since(began).Round(100*time.Millisecond),
		peak>>10)
}

// TestBackupThroughFaults exports while 64 callers write to everything. One node hands its shards
// over and comes back, and then another is killed. A cluster with other shards must get each object
// in a state that it had.
func TestBackupThroughFaults(t *testing.T) {
	slowtest.Only(t)
	nodes := cmdtest.StartNodes(t, 3, "--shards", "16", "--timing", "slow")
	servers := []string{nodes[0].Listen, nodes[1].Listen, nodes[2].Listen}
	cl, err := client.Dial(t.Context(), servers, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	l := &backupLoad{t: t, cl: cl, numbers: make([]atomic.Int64, *backupObjects)}
	rows, messages := *backupMB*1000, *backupMB*5
	var writers sync.WaitGroup
	for w := range 62 {
		writers.Go(func() { l.write(w, 62, t.Failed) })
	}
	for after := 0; after < rows; after += 500 {
		l.call("Sheet", "s", "Fill", after, nil, fmt.Sprint(after))
	}
	push := func() {
		l.call("Queue", "q", "Push", strings.Repeat(rand.Text()[:25], 4000), nil,
			rand.Text())
	}
	for range messages {
		push()
	}
	l.call("Sheet", "s", "Count", nil, nil, rand.Text())
	writers.Wait()

	var over atomic.Bool
	stop := func() bool { return over.Load() || t.Failed() }
	defer writers.Wait()
	defer over.Store(true)
	for w := range 64 {
		writers.Go(func() {
			for !stop() {
				switch w {
				case 62:
					l.call("Sheet", "s", "Count", nil, nil, rand.Text())
				case 63:
					var got []stock.QueueMessage
					push()
					l.call("Queue", "q", "Pop", stock.PopRequest{Millis: 3_600_000}, &got,
						rand.Text())
					for _, m := range got {
						l.call("Queue", "q", "Ack", m.QueueReceipt, nil, rand.Text())
					}
				default:
					l.write(w, 62, stop)
				}
			}
		})
	}
	start := l.calls.Load()
	peakMiB(nodes...)
	enough := start + slowtest.Pick[int64](500, 5000)
	cmdtest.Eventually(t, "the load runs", func() bool { return l.calls.Load() > enough })
	t.Logf("nodes under load: %v MiB", peakMiB(nodes...))
	before := make([]int64, len(l.numbers))
	for i := range before {
		before[i] = l.numbers[i].Load()
	}

	// The export writes to a pipe, and waits while the test does not read. So the faults happen on
	// its way, however quick it is.
	dir := t.TempDir()
	pipe, backup := filepath.Join(dir, "pipe"), filepath.Join(dir, "backup.jsonl")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	start = l.calls.Load()
	measured(t, func() {
		in, err := os.Open(pipe)
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close()
		out, err := os.Create(backup)
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		if _, err := io.CopyN(out, in, 1); err != nil {
			t.Fatal(err)
		}
		_ = nodes[1].Cmd.Process.Signal(syscall.SIGTERM)
		if _, err := io.CopyN(out, in, int64(*backupMB)<<18); err != nil {
			t.Fatal(err)
		}
		<-nodes[1].Ended
		nodes[1].Start(t)
		nodes[1].WaitServing(t)
		t.Logf("node 1 before it is killed: %v MiB", peakMiB(nodes[0]))
		_ = nodes[0].Cmd.Process.Kill()
		n, err := io.Copy(out, in)
		if err != nil || n == 0 {
			t.Fatalf("%d bytes after the faults: %v", n, err)
		}
	}, "export", "--out", pipe, "--server", strings.Join(servers, ","), "--timeout", "2m")
	over.Store(true)
	writers.Wait()
	st, _ := os.Stat(backup)
	t.Logf("%d MiB, beside %d calls; nodes 2 and 3: %v MiB", st.Size()>>20, l.calls.Load()-start,
		peakMiB(nodes[1:]...))
	for _, n := range nodes[1:] {
		_ = n.Cmd.Process.Kill()
	}

	restored := cmdtest.StartNodes(t, 3, "--shards", "7", "--timing", "slow")
	measured(t, func() {}, "import", backup, "--server", restored[0].Listen,
		"--timeout", "2m")
	t.Logf("nodes: %v MiB", peakMiB(restored...))
	if l.cl, err = client.Dial(t.Context(), []string{restored[0].Listen}, nil); err != nil {
		t.Fatal(err)
	}
	defer l.cl.Close()
	l.checkSmall(ops.New(l.cl, []string{restored[0].Listen}, time.Minute), before)
	got := 0
	l.call("Sheet", "s", "Check", nil, &got, "check")
	if got != rows {
		t.Errorf("the database is unsound, or has not %d rows: %d", rows, got)
	}
	l.checkQueue(messages)
}

// checkSmall checks that each small object is in a state that it had during the export.
func (l *backupLoad) checkSmall(c *ops.Client, before []int64) {
	found := 0
	for line, err := range c.Export(l.t.Context(), ops.ExportOptions{Class: "Several"}) {
		var e exportedSeveral
		if err = cmp.Or(err, json.Unmarshal(line.JSON, &e)); err != nil {
			l.t.Fatal(err)
		}
		i, _ := strconv.Atoi(strings.TrimPrefix(e.Object, "Several/"))
		found++
		if e.number() < before[i] || e.number() > l.numbers[i].Load() {
			l.t.Fatalf("want one moment from %d to %d: %s", before[i], l.numbers[i].Load(),
				line.JSON)
		}
	}
	if found != len(before) {
		l.t.Errorf("%d of %d objects", found, len(before))
	}
}

// checkQueue checks that the queue delivers what it says that it has, without a gap. Its writer
// pushes one message, takes one, and acknowledges that.
func (l *backupLoad) checkQueue(messages int) {
	var n stock.QueueLen
	l.call("Queue", "q", "Len", nil, &n, "len")
	var numbers []uint64
	for got := make([]stock.QueueMessage, 1); len(got) > 0; {
		got = nil
		l.call("Queue", "q", "Pop", stock.PopRequest{Max: 2, Millis: 3_600_000}, &got, rand.Text())
		for _, m := range got {
			numbers = append(numbers, m.Number)
		}
	}
	if extra := n.Waiting + n.Out - messages; extra < 0 || extra > 1 || len(numbers) != n.Waiting ||
		numbers[len(numbers)-1]-numbers[0] != uint64(n.Waiting-1) {
		l.t.Errorf("the queue says %+v, and delivers %v", n, numbers)
	}
}
