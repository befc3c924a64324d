package clustertest

import (
	"bytes"
	"flag"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/slowtest"
)

var upgradeMay = flag.Bool("upgrade.refused", false,
	"the versions differ in a format: allow the newer one to refuse the older one's data by name")

// TestUpgrade replaces an older program by a newer one, node by node and under load, and then goes
// back to the older one. The older one is built from a revision, the newer one from the current
// files. No call may fail, and the history must be linearizable. If a version cannot read the
// other's data, it must name the format and leave the data alone, so that the node can go on with
// the other version. Going back, this is always allowed; going forward, only with -upgrade.refused.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	runUpgrades(t, anyRevision, testUpgrade)
}

func testUpgrade(t *testing.T, rev string) {
	older, newer := buildRevision(t, rev), buildProgram(t, checkout(t))
	nodes := cmdtest.StartNodesOf(t, older, 3)
	h := newHistory(t, nodes)
	h.waitForMore(t, 3*killCounters, "with all nodes of the older version")
	refused := h.replace(t, nodes, newer)
	if refused != "" && !*upgradeMay {
		t.Errorf(
			"the newer version refuses what the older one wrote (if that is meant, give -upgrade.refused): %s",
			refused,
		)
	}
	if refused == "" {
		h.waitForMore(t, 3*killCounters, "with all nodes of the newer version")
		refused = h.replace(t, nodes, older)
	}
	h.waitForMore(t, killCounters, "at the end")
	h.finish(t)
	if n := h.failed.Load(); n > 0 {
		t.Errorf("%d calls failed, the last one: %v", n, *h.lastErr.Load())
	}
	for _, n := range nodes {
		if strings.Contains(n.Err.String(), "panic") ||
			strings.Contains(n.Err.String(), "a version that knows it must run here") ||
			t.Failed() {
			t.Errorf("node %d, stderr:\n%s", n.Number, n.Err)
		}
	}
	if refused == "" {
		t.Logf("both ways, from %s and back", rev)
	}
}

// replace stops the nodes one after the other and starts them with another program. It ends at a
// node that refuses: that node says why and goes on with its old program.
func (h *history) replace(t *testing.T, nodes []*cmdtest.Node, binary string) (refused string) {
	t.Helper()
	for _, n := range nodes {
		before, stopped := n.Binary, time.Since(h.began)
		n.Terminate(t)
		h.waitForMore(t, killCounters, "with one node of three stopped")
		n.Binary = binary
		n.Start(t)
		refused := waitServingOrRefused(t, n)
		if refused != "" {
			n.Binary = before
			n.Start(t)
			n.WaitServing(t)
		}
		// The first new node learns from old leaders whether it has caught up.
		cmdtest.Eventually(t, "the node is ready", func() bool {
			resp, err := http.Get("http://" + n.Args[slices.Index(n.Args, "--http")+1] + "/readyz")
			return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
		})
		h.waitForMore(t, killCounters, "with two versions side by side")
		t.Logf("node %d: the longest that a caller waited: %v", n.Number,
			h.longest(stopped).Round(time.Millisecond))
		if refused != "" {
			t.Logf("node %d was refused: %s", n.Number, refused)
			return refused
		}
	}
	return ""
}

// waitServingOrRefused waits until the node serves, or has ended because it does not know a format.
func waitServingOrRefused(t *testing.T, p *cmdtest.Node) (refused string) {
	t.Helper()
	if p.Out.Wait(time.After(40*time.Second), p.Ended, "serving at ") {
		return ""
	}
	select {
	case <-p.Ended:
	default:
		t.Fatalf("node %d neither serves nor ends; stderr:\n%s", p.Number, p.Err)
	}
	all := strings.Split(strings.TrimSpace(p.Err.String()), "\n")
	last := all[len(all)-1]
	if code := p.Cmd.ProcessState.ExitCode(); code != shell.ExitError || !namesVersions(last) {
		t.Fatalf(
			"node %d ended with exit code %d, and not with a line that names the format and the version to run; stderr:\n%s",
			p.Number, code, p.Err,
		)
	}
	return last
}

// namesVersions reports whether an error says which format cannot be read and what to do about it.
func namesVersions(line string) bool {
	return strings.HasPrefix(line, "ringfence: ") && strings.Contains(line, "format") &&
		strings.Contains(line, "version")
}

// A data directory of another format is refused by name and left unchanged: the program that wrote
// it opens it again.
func TestOtherFormat(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	n := cmdtest.StartNodes(t, 1)[0]
	n.Terminate(t)
	format := filepath.Join(n.Args[2], "FORMAT")
	mine, err := os.ReadFile(format)
	if err != nil {
		t.Fatal(err)
	}
	other := bytes.Replace(mine, []byte(" 2 "), []byte(" 7 "), 1)
	if bytes.Equal(mine, other) {
		t.Fatalf("%s holds %q, which does not say 2", format, mine)
	}
	write := func(b []byte) {
		if err := os.WriteFile(format, b, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write(other)
	n.Start(t)
	refused := waitServingOrRefused(t, n)
	for _, want := range []string{n.Args[2], "format 7", "reads format 2",
		"run the version that wrote it"} {
		if !strings.Contains(refused, want) {
			t.Errorf("want %q in: %q", want, refused)
		}
	}
	write(mine)
	n.Start(t)
	n.WaitServing(t)
}
