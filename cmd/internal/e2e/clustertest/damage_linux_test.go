package clustertest

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// yard is a cluster with a Crate, all of whose nodes have written their tables and blob files.
type yard struct {
	t     *testing.T
	nodes []*cmdtest.Node
	value []byte
}

func startYard(t *testing.T, nodes int, flags ...string) *yard {
	y := &yard{t: t, value: make([]byte, 256<<10),
		nodes: cmdtest.StartNodes(t, nodes, append(flags, "--shards", "4")...)}
	rand.Read(y.value)
	if err := y.dial().Object("Crate", "a").Call(t.Context(), "Put", y.value, nil); err != nil {
		t.Fatal(err)
	}
	for _, n := range y.nodes {
		y.flush(n)
	}
	return y
}

func (y *yard) dial() *client.Client {
	cl, err := client.Dial(y.t.Context(), strings.Split(y.server(), ","), nil)
	if err != nil {
		y.t.Fatal(err)
	}
	y.t.Cleanup(func() { cl.Close() })
	return cl
}

func (y *yard) server() string {
	var all []string
	for _, n := range y.nodes {
		all = append(all, n.Listen)
	}
	return strings.Join(all, ",")
}

// flush restarts a node, which moves its write-ahead log to tables and blob files.
func (y *yard) flush(n *cmdtest.Node) {
	y.awaitDoctor(0, "nothing is wrong")
	n.Terminate(y.t)
	n.Start(y.t)
	n.WaitServing(y.t)
}

func (y *yard) awaitDoctor(code int, texts ...string) {
	y.t.Helper()
	var o cmdtest.Outcome
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); {
		o = cmdtest.Run(y.t, "doctor", "--server", y.server())
		if o.Code == code && !slices.ContainsFunc(texts,
			func(text string) bool { return !strings.Contains(o.Stdout, text) }) {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	for _, n := range y.nodes {
		y.t.Logf("node %d:\n%s", n.Number, n.Err)
	}
	o.Want(y.t, code, texts...)
}

func (y *yard) wantValue() {
	y.t.Helper()
	ctx, cancel := context.WithTimeout(y.t.Context(), time.Minute)
	defer cancel()
	got, err := actor.Call[[]byte](ctx, y.dial().Object("Crate", "a"), "Get", nil)
	if err != nil || !bytes.Equal(got, y.value) {
		y.t.Fatalf("the crate has %d bytes: %v", len(got), err)
	}
}

// choose returns the owner of the crate, or one of its followers.
func (y *yard) choose(isOwner bool) *cmdtest.Node {
	where := cmdtest.Run(y.t, "where", "Crate/a", "--json", "--server", y.server()).Stdout
	owner := slices.MinFunc(y.nodes, func(a, b *cmdtest.Node) int {
		return strings.Index(where+a.Listen, a.Listen) - strings.Index(where+b.Listen, b.Listen)
	})
	if isOwner {
		return owner
	}
	return y.nodes[owner.Number%len(y.nodes)]
}

func dirOf(n *cmdtest.Node) string { return n.Args[2] }

// listFiles returns the files of a node that match a pattern, and are not empty.
func listFiles(n *cmdtest.Node, pattern string) []string {
	paths, _ := filepath.Glob(filepath.Join(dirOf(n), pattern)) // the patterns are well formed
	return slices.DeleteFunc(paths, func(path string) bool {
		info, err := os.Stat(path)
		return err != nil || info.Size() == 0
	})
}

// findFiles is like listFiles, but fails if there are none.
func findFiles(t *testing.T, n *cmdtest.Node, pattern string) []string {
	paths := listFiles(n, pattern)
	if len(paths) == 0 {
		t.Fatalf("node %d has no %s", n.Number, pattern)
	}
	return paths
}

// harm does something to a file. It may be gone already.
func harm(t *testing.T, path, how string) {
	b, err := os.ReadFile(path)
	used := int64(len(bytes.TrimRight(b, "\x00")))
	switch {
	case err != nil || used == 0:
	case how == "removed":
		err = os.Remove(path)
	case how == "cut":
		err = os.Truncate(path, used/2)
	default:
		var f *os.File
		if f, err = os.OpenFile(path, os.O_WRONLY, 0); err == nil {
			defer f.Close()
			_, err = f.WriteAt([]byte{^b[used/3]}, used/3)
		}
	}
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
}

// startUnreadable starts a node whose reads of some files fail, as those of bad sectors do. strace
// follows the names, so the files are readable again once they have moved. It returns a function
// that ends the errors.
func startUnreadable(t *testing.T, n *cmdtest.Node, paths []string) (repair func()) {
	c := cmdtest.Command(context.Background(), n.Args...)
	args := []string{"-D", "-f", "-qq", "-o", os.DevNull, "-e", "trace=read,pread64", "-e",
		"inject=read,pread64:error=EIO"}
	for _, path := range paths {
		args = append(args, "-P", path)
	}
	traced := exec.Command("strace", append(args, c.Args...)...)
	traced.Env, traced.SysProcAttr = c.Env, c.SysProcAttr
	n.Process = cmdtest.Start(t, traced, n.Err)
	return func() {
		n.Terminate(t)
		n.Start(t)
		n.WaitServing(t)
	}
}

// TestEachDamageHeals damages each kind of file of one node, while callers increment counters.
// Tables and blob files are damaged under the running node. The others matter only to a start.
func TestEachDamageHeals(t *testing.T) {
	slowtest.Step(t, "damage")
	kinds := []string{"db/*.blob", "db/*.sst", "db/MANIFEST-*", "db/*.log", "WATERMARK", "FORMAT"}
	ways := []string{"changed", "cut", "removed", "unreadable"}
	y := startYard(t, 3, "--scrub-every", "1s", "--quarantine", "0", "--log-level", "info")
	h := newHistory(t, y.nodes)

	for i, kind := range kinds {
		for j, how := range ways {
			for k, isOwner := range []bool{true, false} {
				// The quick size has each kind, each way and each role, but not all their combinations.
				if !slowtest.Pick((i-j)%len(ways) == 0 && k == i%2, true) {
					continue
				}
				t.Logf("%s %s, on the owner: %v", kind, how, isOwner)
				y.damageAndHeal(h, y.choose(isOwner), kind, how)
			}
		}
	}

	h.finish(t)
	var dirs []string
	for _, n := range y.nodes {
		n.Terminate(t)
		dirs = append(dirs, dirOf(n))
	}
	cmdtest.Run(t, "verify", "--data", strings.Join(dirs, ",")).Want(t, 0)
}

func (y *yard) damageAndHeal(h *history, n *cmdtest.Node, kind, how string) {
	t := y.t
	const rebuilt, regressed = "is rebuilt from the other nodes", "has lost what it had written"
	count := func() int {
		log := n.Err.String()
		return strings.Count(log, rebuilt) + strings.Count(log, regressed)
	}
	forgotten := func() int { return strings.Count(n.Err.String(), "all files are sound again") }
	forgottenBefore := forgotten()
	before, began := count(), time.Since(h.began)

	isLive := how != "unreadable" && (kind == "db/*.blob" || kind == "db/*.sst")
	if !isLive {
		n.Kill(t)
	}
	if !isLive && (kind != "db/MANIFEST-*" || how != "removed") { // one case waits
		noteFailedStart(t, n)
	}
	paths, repair := findFiles(t, n, kind), func() { y.flush(n) }
	harmAll := func() {
		for _, path := range paths {
			harm(t, path, how)
		}
	}
	logged := len(n.Err.String())
	defer func() {
		if t.Failed() {
			left, _ := filepath.Glob(filepath.Join(dirOf(n), kind))
			t.Logf("damaged: %s\nleft: %s\n%s", paths, left, n.Err.String()[logged:])
		}
	}()

	if how == "unreadable" {
		repair = startUnreadable(t, n, paths)
	} else {
		harmAll()
		if !isLive {
			n.Start(t)
		}
	}

	// A start makes a missing FORMAT again, and may need nothing of a damaged write-ahead log.
	if kind != "db/*.log" && (kind != "FORMAT" || how != "removed") {
		cmdtest.EventuallyWithin(t, time.Minute, "the node gives its replicas up",
			func() bool {
				n.CheckRunning(t)
				// A compaction may replace the files first, from its cache or an open handle.
				isReplaced := isLive && !slices.ContainsFunc(paths,
					func(path string) bool { return hasFiles(n, "db/"+filepath.Base(path)) })
				successors := listFiles(n, kind) // none, while files are only removed
				isNoticed := strings.Contains(n.Err.String()[logged:], "cannot read a part")
				if isReplaced && !isNoticed && len(successors) > 0 {
					t.Log("the files were replaced before a scrub: their successors are damaged")
					paths = successors
					harmAll()
					return false
				}
				return count() > before || isReplaced && forgotten() > forgottenBefore
			})
	}
	n.WaitServing(t)
	y.awaitDoctor(0, "nothing is wrong")
	h.waitForMore(t, killCounters, "after the damage")
	y.wantValue()
	t.Logf("the longest call took %v", h.longestSince(began).Round(time.Millisecond))

	y.awaitCopies(n)
	before = count()
	repair()

	// A node is "sound again" once the files that it has found damaged are replaced. If others
	// remain, the restart rebuilds it, and the next case would damage a second copy meanwhile.
	if count() > before {
		y.awaitCopies(n)
		y.flush(n)
	}
}

// awaitCopies waits until n has its replicas again, and lets it forget its rebuilds, as a new disk
// would.
func (y *yard) awaitCopies(n *cmdtest.Node) {
	y.awaitDoctor(0, "nothing is wrong")
	var s ops.Status
	cmdtest.EventuallyWithin(y.t, time.Minute, "there are three copies", func() bool {
		cmdtest.Run(y.t, "status", "--json", "--server", y.server()).Decode(y.t, &s)
		return s.Tolerates == 1
	})
	if err := os.RemoveAll(filepath.Join(dirOf(n), "REBUILDS")); err != nil {
		y.t.Fatal(err)
	}
}

// noteFailedStart pretends that a start has failed long ago, which saves the next half a minute.
func noteFailedStart(t *testing.T, n *cmdtest.Node) {
	const file = "\n" + `[{"part":"open","cause":"a test","since":"2020-01-01T00:00:00Z"}]`
	if err := os.WriteFile(filepath.Join(dirOf(n), "DAMAGED"), []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
}

// longestSince returns the longest call that has ended after a moment, with whatever result.
func (h *history) longestSince(at time.Duration) (d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, ops := range h.ops {
		for _, op := range ops {
			if op.ended > at {
				d = max(d, op.ended-max(op.began, at))
			}
		}
	}
	return d
}

func TestRemedyForDamageWithoutAMajorityRestoresTheData(t *testing.T) {
	slowtest.Only(t)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			backup := t.TempDir()
			y := startYard(t, nodes, "--scrub-every", "1s", "--backup", backup)
			y.awaitDoctor(0, "last finished a scrub")
			cmdtest.Run(t, "backup", "now", "--server", y.server()).Want(t, 0)

			var dirs, damaged []string
			for _, n := range y.nodes {
				n.Terminate(t)
				dirs = append(dirs, dirOf(n))
			}
			for _, n := range y.nodes[:min(nodes, 2)] {
				for _, path := range findFiles(t, n, "db/*.blob") {
					harm(t, path, "changed")
					damaged = append(damaged, path)
				}
				cmdtest.Run(t, "verify", "--data", dirOf(n)).Want(t, 1, "is damaged")
				n.Start(t)
				if !n.Err.Wait(time.After(time.Minute), nil, "wrong checksum") {
					t.Fatalf("the node finds no damage:\n%s", n.Err)
				}
			}
			if nodes == 3 {
				y.nodes[2].Start(t)
			}
			const remedy = "restore --data NEW --survivors"
			for _, n := range y.nodes[:min(nodes, 2)] {
				if !n.Err.Wait(time.After(time.Minute), nil, remedy) {
					t.Fatalf("the node names no restore:\n%s", n.Err)
				}
			}
			if nodes == 3 {
				y.awaitDoctor(1, "is damaged", "no sound majority", remedy)
			}

			for _, n := range y.nodes {
				_ = n.Cmd.Process.Kill() // a read of the damage may have ended it
				<-n.Ended
			}
			for _, path := range damaged {
				if _, err := os.Stat(path); err != nil {
					t.Errorf("a damaged file was discarded: %v", err)
				}
			}
			y.restore(dirs, "--from", backup, "--yes")
			y.wantValue()
		})
	}
}

func TestRestoreTakesTheStateOfDamagedNodesBeforeAStaleOne(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	y := startYard(t, 3)
	y.awaitDoctor(0, "nothing is wrong")
	y.nodes[2].Terminate(t)
	y.value = []byte("newer")
	if err := y.dial().Object("Crate", "a").Call(t.Context(), "Put", y.value, nil); err != nil {
		t.Fatal(err)
	}

	var dirs []string
	for _, n := range y.nodes {
		dirs = append(dirs, dirOf(n))
	}
	for _, n := range y.nodes[:2] {
		n.Terminate(t)
		for _, path := range findFiles(t, n, "db/*.blob") { // the journal's, and the old value's
			harm(t, path, "removed")
		}
	}
	y.restore(dirs)
	y.wantValue()
}

// restore follows the advice of doctor, and leaves the yard with one node on the new directory.
func (y *yard) restore(survivors []string, flags ...string) {
	t, fresh := y.t, filepath.Join(y.t.TempDir(), "new")
	cmdtest.Run(t, append([]string{"restore", "--data", fresh, "--survivors",
		strings.Join(survivors, ",")}, flags...)...).Want(t, 0)

	first := y.nodes[0]
	first.Args = []string{"node", "--data", fresh, "--listen", first.Listen, "--http", "off",
		"--gossip", first.Args[6]}
	y.nodes = y.nodes[:1]
	first.Start(t)
	first.WaitServing(t)
}
