package clustertest

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

func TestRewindUsage(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for args, text := range map[string]string{
		"Map/a --yes":             "missing --at",
		"Map --at 1m --yes":       "Map",
		"Map/a --at 1m":           "pass --yes",
		"Map/a --at 1m --as a":    "another key",
		"Map/a --at 1m --as= ":    "--as",
		"Map/a --at 1m --as \xff": "--as",

		"Map/a --at 1m --dry-run":              "needs --class",
		"Map/a --class Map --at 1m --yes":      "not both",
		"--class Map --yes":                    "missing --at",
		"--class Map --at 1m":                  "pass --yes",
		"--class= --at 1m --yes":               "--class",
		"--class Map --at 1m --yes --version=": "is empty",
		"--class Map --at 1m --yes --prefix=":  "is empty",
		"--class Map --at 1m --as b":           "--dry-run",
	} {
		cmdtest.Run(t, strings.Fields("rewind "+args)...).Want(t, 2, text)
	}
}

// backedUpNodes starts a cluster with a backup, and returns its processes and their addresses.
// flags replace the usual ones.
func backedUpNodes(t *testing.T, n int, flags ...string) (nodes []*os.Process, servers []string) {
	at, err := local.FreeAddrs(n)
	if err != nil {
		t.Fatal(err)
	}
	var outs []*cmdtest.Output
	backup := t.TempDir()
	for _, a := range at {
		args := []string{"node", "--data", t.TempDir(), "--listen", a.Listen, "--gossip", a.Gossip,
			"--http", "off", "--shards", "8", "--timing", "slow", "--backup", backup}
		if n > 1 {
			args = append(args, "--bootstrap-expect", fmt.Sprint(n), "--join", at[0].Gossip)
		}
		p := cmdtest.Start(t, cmdtest.Command(t.Context(), append(args, flags...)...), t.Output())
		nodes, servers, outs = append(nodes, p.Cmd.Process), append(servers, a.Listen),
			append(outs, p.Out)
	}
	for _, out := range outs {
		if !out.Wait(time.After(time.Minute), nil, "serving at") {
			t.Fatal("a node does not serve")
		}
	}
	return nodes, servers
}

func TestRewindManual(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	_, servers := backedUpNodes(t, 1)
	lines := regexp.MustCompile(`(?m)^    (GOOD=\$\()?ringfence ([^#)\n]*)\)?(?:# prints (\S+))?`).
		FindAllStringSubmatch(page(t, "docs/rewind.md"), -1)
	if len(lines) < 7 {
		t.Fatalf("only %d commands found", len(lines))
	}
	good := ""
	for _, l := range lines {
		args := strings.Fields(strings.ReplaceAll(l[2], "$GOOD", good))
		o := cmdtest.Run(t, append(args, "--server", servers[0])...)
		o.Want(t, 0)
		out := strings.TrimSpace(o.Stdout)
		if l[1] != "" {
			good = out
		} else if l[3] != "" && out != l[3] {
			t.Errorf("%s printed %q, want %q", l[2], out, l[3])
		}
	}
}

var rewindMB = flag.Int("rewind.mb", 5, "size of the database of TestRewindOfDatabase")

// TestRewindOfDatabase puts a database back on real processes, and undoes that after a kill. With
// -v it prints how long each rewind takes.
func TestRewindOfDatabase(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	nodes, servers := backedUpNodes(t, 3)
	run := func(args ...string) cmdtest.Outcome {
		return cmdtest.Run(t, append(args, "--server", strings.Join(servers, ","), "--timeout",
			"55s")...)
	}
	cl, err := client.Dial(t.Context(), servers, &client.Options{Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	rows := 0
	fill := func() {
		if err := cl.Object("Sheet", "a").Call(t.Context(), "Fill", rows, nil); err != nil {
			t.Fatal(err)
		}
		rows += 500
	}
	for range 2 * *rewindMB {
		fill()
	}
	const query = `SELECT count(*), sum(unicode(hex(data)) * x),
		(SELECT * FROM pragma_integrity_check) FROM cell`
	contents := func(object string) string {
		o := run("sql", object, query)
		o.Want(t, 0)
		return o.Stdout
	}
	rewind := func(at, object, want string, more ...string) (undo string) {
		t.Helper()
		var r struct{ Object, Moment, Undo string }
		began := time.Now()
		run(append([]string{"rewind", "Sheet/a", "--yes", "--json", "--at", at}, more...)...).
			Decode(t, &r)
		t.Logf("%s, %d MB: %v", object, *rewindMB, time.Since(began).Round(time.Millisecond))
		if got := contents(object); r.Object != object || got != want {
			t.Fatalf("%+v has %s, want %s", r, got, want)
		}
		return r.Undo
	}
	before := contents("Sheet/a")
	good, err := cl.Moment(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	fill()
	after := contents("Sheet/a")
	rewind(good, "Sheet/b", before, "--as", "b")
	undo := rewind(good, "Sheet/a", before)
	rows -= 500
	fill() // these rows are free again
	run("inspect", "Sheet/a").Want(t, 0)

	var where struct{ Owner struct{ Addr string } }
	run("where", "Sheet/a", "--json").Decode(t, &where)
	for i, addr := range servers {
		if addr == where.Owner.Addr {
			if err := nodes[i].Kill(); err != nil {
				t.Fatal(err)
			}
		}
	}
	rewind(undo, "Sheet/a", after)
	run("rewind", "Sheet/a", "--at", "24h", "--yes").Want(t, 1, "cannot rewind Sheet/a", "too old")
	o := run("rewind", "Sheet/none", "--at", good, "--yes")
	o.Want(t, 0)
	if !strings.Contains(o.Stdout, "it had no data then\nundo: ") {
		t.Errorf("it prints %q", o.Stdout)
	}
}

// TestRestoreFinishesRewind restores a moment in which an object was half written, into a cluster
// with other shards. There is one, because a large rewind lets the backup catch up.
func TestRestoreFinishesRewind(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	backup := t.TempDir()
	_, servers := backedUpNodes(t, 1, "--backup", backup, "--backup-every", "1h")
	cl, err := client.Dial(t.Context(), servers, &client.Options{Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	const fills = 56
	good := ""
	for i := range fills + 1 {
		if i == fills {
			if good, err = cl.Moment(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if err := cl.Object("Sheet", "a").Call(t.Context(), "Fill", 500*i, nil); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := cl.Rewind(t.Context(), "Sheet", "a", good, nil); err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(t.TempDir(), "new")
	var report struct {
		Rewinds int `json:"unfinished_rewinds"`
	}
	cmdtest.Run(t, "restore", "--data", data, "--from", backup, "--shards", "3", "--json", "--yes").
		Decode(t, &report)
	if report.Rewinds != 1 {
		t.Fatalf("the newest moment has %d unfinished rewinds", report.Rewinds)
	}
	_, servers = backedUpNodes(t, 1, "--backup", backup, "--data", data, "--shards", "3")
	cmdtest.Eventually(t, "the new cluster finishes the rewind", func() bool {
		o := cmdtest.Run(t, "sql", "Sheet/a", "SELECT count(*) FROM cell", "--server", servers[0])
		return strings.Contains(o.Stdout, fmt.Sprint(500*fills))
	})
}
