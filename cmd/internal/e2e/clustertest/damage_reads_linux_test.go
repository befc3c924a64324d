package clustertest

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func hasFiles(n *cmdtest.Node, pattern string) bool {
	paths, _ := filepath.Glob(filepath.Join(dirOf(n), pattern))
	return len(paths) > 0
}

func TestPassingReadErrorsDiscardNothing(t *testing.T) {
	slowtest.Step(t, "damage")
	for size, failing := range map[int][]int{1: {1}, 3: {1, 3}} {
		t.Run(strconv.Itoa(size)+" nodes", func(t *testing.T) {
			y := startYard(t, size, "--scrub-every", "1s", "--timing", "slow")
			h := newHistory(t, y.nodes)
			h.readsMayFail.Store(true)
			for _, count := range failing {
				for _, errno := range []string{"EIO", "ESTALE"} {
					y.flush(y.nodes[0]) // empties its cache
					y.surviveReadErrors(y.nodes[:count], errno)
					h.waitForMore(t, 100, "after the errors")
				}
			}
			h.finish(t)
		})
	}
}

func (y *yard) surviveReadErrors(nodes []*cmdtest.Node, errno string) {
	t := y.t
	var repairs []func()
	for _, n := range nodes {
		repairs = append(repairs, rig.FailReads(t, n.Process, errno))
	}
	for _, n := range nodes {
		cmdtest.Eventually(t, "a read fails", func() bool { return hasFiles(n, "DAMAGED") })
	}
	for end := time.Now().Add(5 * time.Second); time.Now().Before(end); {
		cmdtest.Run(t, "call", "Crate/a", "Get", "--timeout", "2s", "--server", y.server())
	}
	for _, repair := range repairs {
		repair()
	}

	repaired := time.Now()
	y.awaitDoctor(0, "nothing is wrong")
	took := time.Since(repaired)
	t.Logf("%s on %d nodes: doctor is content after %v", errno, len(nodes), took.Round(time.Second))
	if took > time.Minute {
		t.Error("doctor is late")
	}

	y.wantValue()
	for _, n := range y.nodes {
		n.CheckRunning(t)
		if hasFiles(n, "damaged-*") || strings.Contains(n.Err.String(), "starts again") {
			t.Fatalf("node %d has restarted:\n%s", n.Number, n.Err)
		}
	}
}

func TestDamagedOnlyNodeExportsTheRest(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	y := startYard(t, 1, "--timing", "slow")
	n := y.nodes[0]
	const others = 20
	cl := y.dial()
	for i := range others { // in each shard, after the damaged one
		ref := cl.Object("Crate", "intact"+strconv.Itoa(i))
		if err := ref.Call(t.Context(), "Put", []byte("small"), nil); err != nil {
			t.Fatal(err)
		}
	}
	for _, path := range findFiles(t, n, "db/*.blob") {
		harm(t, path, "changed")
	}

	out := filepath.Join(t.TempDir(), "export.jsonl")
	o := cmdtest.Run(t, "export", "--out", out, "--server", y.server())
	if o.Code != 1 || !strings.Contains(o.Stderr, "cannot export object Crate/a:") {
		t.Errorf("export exits with %d:\n%s", o.Code, o.Stderr)
	}
	b, err := os.ReadFile(out + ".incomplete")
	for i := range others {
		if !strings.Contains(string(b), "intact"+strconv.Itoa(i)+`"`) {
			t.Errorf("the export lacks object %d: %v\n%s", i, err, o.Stderr)
		}
	}
	y.awaitDoctor(1, "is damaged")
	n.CheckRunning(t)
}
