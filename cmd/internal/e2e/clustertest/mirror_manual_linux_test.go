package clustertest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestMirrorManual follows docs/mirror.md. Then Datasette reads the file while it changes.
func TestMirrorManual(t *testing.T) {
	slowtest.Step(t, "mirror")
	if !cmdtest.Isolate(t) {
		return
	}
	text := page(t, "docs/mirror.md")
	t.Chdir(t.TempDir())
	run := func(args ...string) string {
		t.Helper()
		o := cmdtest.Run(t, args...)
		o.Want(t, 0)
		return strings.TrimSpace(o.Stdout)
	}

	command := regexp.MustCompile(`(?m)^    (\S[^#&\n]*)(&)?(?:# prints (\S+))?$`)
	for _, m := range command.FindAllStringSubmatch(pagetest.FindPart(t, text, "report"), -1) {
		switch {
		case m[2] == "&":
			if !startNode(t, shellWords(t, m[1])).Wait(time.After(time.Minute), nil, "serving at") {
				t.Fatal("the node does not serve")
			}
		case strings.HasPrefix(m[1], "ringfence "):
			run(shellWords(t, m[1])...)
		case runShell(t, m[1]) != m[3]:
			t.Errorf("%s does not print %s", m[1], m[3])
		}
	}

	if got := runShell(t, pagetest.FindPart(t, text, "duckdb")); got != "12" {
		t.Errorf("DuckDB sums the counters to %q, want 12", got)
	}

	_, loader, _ := strings.Cut(pagetest.FindPart(t, text, "loader"), "```sql\n")
	loader, line, _ := strings.Cut(loader, "```")
	if err := os.WriteFile("load.sql", []byte(loader), 0o600); err != nil {
		t.Fatal(err)
	}
	load := func(want string) {
		t.Helper()
		got := runShell(t, line+`sqlite3 warehouse.db 'SELECT * FROM counters ORDER BY 1'`)
		if got != want {
			t.Errorf("the warehouse has %q, want %q", got, want)
		}
	}
	load("berlin|5\nparis|7")

	follower := cmdtest.Start(t, cmdtest.Command(t.Context(), "mirror", "--from", "backups", "--out",
		"all.db", "--follow", "--every", "100ms"), t.Output())
	run("delete", "Counter/berlin", "--yes")
	run("call", "Counter/rome", "Increment", "1")
	awaitBookmark(t, "all.db", run("backup", "now"))
	load("paris|7\nrome|1")

	readWithDatasette(t, func() {
		run("call", "Counter/rome", "Increment", "1")
		awaitBookmark(t, "all.db", run("backup", "now"))
	})
	follower.Interrupt(t)

	runShell(t, "rm -r all.db*")
	run("delete", "Counter/paris", "--yes")
	run("backup", "now")
	run("mirror", "--from", "backups", "--out", "all.db")
	load("rome|11")
}

// readWithDatasette asks without a pause while change adds 1 to the counters, ten times.
func readWithDatasette(t *testing.T, change func()) {
	c := exec.Command("datasette", "serve", "all.db", "--port", "8001")
	local.BindToParent(c)
	cmdtest.Start(t, c, io.Discard)
	ask := func() (sum int, _ error) {
		resp, err := http.Get(`http://127.0.0.1:8001/all.json?_shape=arrayfirst&sql=` +
			`SELECT+sum(value)+FROM+%22Counter._plain%22`)
		if err != nil {
			return 0, err
		}
		defer resp.Body.Close()
		var sums []int
		if err := json.NewDecoder(resp.Body).Decode(&sums); err != nil {
			return 0, fmt.Errorf("%s: %w", resp.Status, err)
		}
		return sums[0], nil
	}
	cmdtest.EventuallyWithin(t, cmdtest.Patience, "Datasette answers", func() bool {
		_, err := ask()
		return err == nil
	})

	stop, failed := make(chan struct{}), make(chan error)
	go func() {
		for {
			select {
			case <-stop:
				failed <- nil
				return
			default:
				if _, err := ask(); err != nil {
					failed <- err
					return
				}
			}
		}
	}()
	for want := 9; want <= 18; want++ {
		change()
		if got, err := ask(); got != want {
			t.Errorf("Datasette reads %d, %v; want %d", got, err, want)
		}
	}
	close(stop)
	if err := <-failed; err != nil {
		t.Errorf("a read beside a round: %v", err)
	}
}
