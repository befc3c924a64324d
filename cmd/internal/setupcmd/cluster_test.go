//go:build slow

package setupcmd_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
)

func (s *server) awaitNodes(n int) {
	s.t.Helper()
	cmdtest.EventuallyWithin(s.t, 2*time.Minute, "the cluster is whole", func() bool {
		if s.run("status").Code != 0 {
			return false
		}
		status := s.readStatus()
		isNotUp := func(n ops.NodeStatus) bool { return n.State != "up" }
		return len(status.Nodes) == n && status.Tolerates == 1 && len(status.Moves) == 0 &&
			!slices.ContainsFunc(status.Nodes, isNotUp)
	})
}

func TestServersRestartAndAreReplaced(t *testing.T) {
	t.Parallel()
	a, b, c := newServer(t), newServer(t), newServer(t)
	a.found()
	a.start()
	succeeds(t, a.run("call", "Counter/a", "Increment", "7"))
	for i, s := range []*server{b, c} {
		succeeds(t, s.setup("--join", a.createNodeToken(fmt.Sprint("s", i))))
		s.start()
	}
	a.awaitNodes(3)
	if a.read("backup.key") != c.read("backup.key") {
		t.Error("a later backup would have two keys")
	}
	for _, s := range []*server{a, b, c} {
		s.node.Kill(t)
	}
	fails(t, cmdtest.Run(t, "setup", "--dir", c.dir, "--remove", "--delete-data"), "counts on this one")
	a.launch()
	cmdtest.Eventually(t, "a status without a majority", func() bool {
		return a.run("status").Code == 0
	})
	if !a.readStatus().Setup {
		t.Error("without a majority, the status lacks the mark")
	}
	b.launch()
	c.launch()
	a.awaitNodes(3)

	// The first server gets a new disk, and keeps its address.
	var lost string
	for _, n := range b.readStatus().Nodes {
		if n.Addr == a.Listen {
			lost = n.ID
		}
	}
	token := b.createNodeToken("again")
	a.node.Kill(t)
	check(t, os.RemoveAll(a.path("node")))
	succeeds(t, a.setup("--join", token))
	a.start()
	cmdtest.EventuallyWithin(t, time.Minute, "the old node is removed", func() bool {
		return b.run("remove", lost).Code == 0
	})
	a.awaitNodes(3)
	says(t, a.run("call", "Counter/a", "Increment", "1").Stdout, "8")
}

func TestRestoreKeepsTheMark(t *testing.T) {
	t.Parallel()
	a, b, backup := newServer(t), newServer(t), filepath.Join(t.TempDir(), "backup")
	a.found("--backup", backup)
	a.start()
	succeeds(t, a.run("call", "Counter/a", "Increment", "7"))
	succeeds(t, a.run("backup", "now"))
	a.node.Kill(t)

	args := []string{"localhost", "--backup", backup, "--backup-key-file",
		a.path("backup.key")}
	fails(t, b.setup(args...), "has the backup of cluster", "restore --data "+b.path("node"))
	succeeds(t, cmdtest.Run(t, "restore", "--data", b.path("node"), "--from", backup,
		"--backup-key-file", a.path("backup.key"), "--yes"))
	says(t, succeeds(t, b.setup(args...)).Stdout, "new CA", "token create")
	b.start()
	if !b.readStatus().Setup || a.read("backup.key") != b.read("backup.key") {
		t.Error("the mark or the key is lost")
	}
	says(t, b.run("call", "Counter/a", "Increment", "1").Stdout, "8")
	succeeds(t, b.run("backup", "now"))
	b.createNodeToken("next")
}

func TestRestoredClusterGetsNoMark(t *testing.T) {
	t.Parallel()
	old, s := newServer(t), newServer(t)
	node := cmdtest.Start(t, cmdtest.Command(t.Context(), "node", "--data", old.dir, "--listen",
		old.Listen, "--shards", "4"), nil)
	node.AwaitLine(t, "serving at ")
	node.Terminate(t)
	succeeds(t, cmdtest.Run(t, "restore", "--data", s.path("node"), "--survivors", old.dir))
	succeeds(t, s.setup("localhost"))
	s.start()
	if s.readStatus().Setup {
		t.Error("its Workers would get other defaults")
	}
}

func (s *server) deploy(name, keys, class string) cmdtest.Outcome {
	s.t.Helper()
	dir := s.t.TempDir()
	check(s.t, os.WriteFile(filepath.Join(dir, "wrangler.json"), fmt.Appendf(nil,
		`{"name": %q, "main": "index.js", "compatibility_date": "2026-06-01", %s}`,
		name, keys), 0o600))
	check(s.t, os.WriteFile(filepath.Join(dir, "index.js"), fmt.Appendf(nil,
		`export default {fetch() { return new Response(%q) }}; %s`, name, class), 0o600))
	return succeeds(s.t, s.run("deploy", dir))
}

func (s *server) visit(host string) string {
	q, err := http.NewRequestWithContext(s.t.Context(), "GET", "http://"+s.Web, nil)
	check(s.t, err)
	q.Host = host
	r, err := http.DefaultClient.Do(q)
	check(s.t, err)
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	check(s.t, err)
	return string(body)
}

func TestServerFromSetupHasTheDefaultsOfDeployments(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	s.found()
	s.start()
	o := s.deploy("auth", `"workers_dev": false`, "")
	if s.visit("any.test") == "auth" || strings.Contains(o.Stderr, "is public") {
		t.Errorf("a lone Worker without an address is public: %s", o.Stderr)
	}
	o = s.deploy("shop", `"routes": ["shop.test/*"]`, "")
	if s.visit("shop.test") != "shop" || s.visit("any.test") == "shop" {
		t.Errorf("a Worker with routes gets other hosts: %s", o.Stdout)
	}
	says(t, o.Stdout, "Hosts: shop.test.")
	for i, c := range []struct {
		strategy string
		deferred bool
	}{{}, {"", true}, {`"code_update_strategy": {"mode": "immediate"},`, false}} {
		o = s.deploy("chat", `"migrations": [{"tag": "v1", "new_sqlite_classes": ["Room"]}],
			"durable_objects": {`+c.strategy+`
			"bindings": [{"name": "ROOM", "class_name": "Room"}]}`,
			fmt.Sprintf("export class Room { version() { return %d } }", i))
		if strings.Contains(o.Stdout, "300 s") != c.deferred {
			t.Errorf("with %q: %s", c.strategy, o.Stdout)
		}
	}
	if got := s.visit("any.test"); got != "chat" {
		t.Errorf("the Worker without routes lacks the other hosts: %s", got)
	}

	_, port, _ := net.SplitHostPort(s.Web)
	says(t, s.deploy("blog", `"vars": {}`, "").Stdout, "Its URL is http://blog.localhost:"+port+"\n")
	if got := s.visit("blog.localhost"); got != "blog" {
		t.Errorf("a second Worker without routes lacks its own host: %s", got)
	}
	s.deploy("blog", `"workers_dev": false`, "")
	if s.visit("blog.localhost") == "blog" {
		t.Error("workers_dev = false leaves the host")
	}
}
