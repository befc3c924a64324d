package clustertest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// page returns a file by its path from the folder cmd.
func page(t *testing.T, name string) string {
	t.Helper()
	return pagetest.Read(t, filepath.Join("../../..", name))
}

// TestManualWorks runs the commands of README.md that make a cluster by hand, in their order. It
// changes the ports, because other programs may use the usual ones.
func TestManualWorks(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	text := page(t, "README.md")
	section := pagetest.FindPart(t, text, "cluster") + pagetest.FindPart(t, text, "resize")
	commands := regexp.MustCompile(
		`(?m)^    ringfence ([^#\n]*)(?:# (?:prints (\S+))?.*)?$`).FindAllStringSubmatch(section,
		-1)
	if len(commands) < 9 {
		t.Fatalf("only %d commands found", len(commands))
	}
	base, err := freeport.Run(40)
	if err != nil {
		t.Fatal(err)
	}
	port := regexp.MustCompile(`127\.0\.0\.1:74\d\d`)
	moved := func(addr string) string {
		n, _ := strconv.Atoi(addr[len(addr)-4:]) // the pattern allows only four digits
		return fmt.Sprintf("127.0.0.1:%d", n-7420+base)
	}
	dir := t.TempDir()
	var starting []*cmdtest.Output
	for _, c := range commands {
		line := strings.ReplaceAll(port.ReplaceAllStringFunc(c[1], moved), "data/", dir+"/")
		args := strings.Fields(line)
		if args[0] == "node" {
			starting = append(starting, startNode(t, args))
			continue
		}
		for _, out := range starting {
			if !out.Wait(time.After(time.Minute), nil, "serving at") {
				t.Fatalf("before %q: a node does not serve", c[1])
			}
		}
		starting = nil
		if !strings.Contains(line, "--server") {
			args = append(args, "--server", moved("127.0.0.1:7420"))
		}
		// On a busy machine, a node may need long to leave.
		o := cmdtest.Run(t, append(args, "--timeout", "55s")...)
		o.Want(t, 0)
		if c[2] != "" && strings.TrimSpace(o.Stdout) != c[2] {
			t.Errorf("%s printed %q, want %q", c[1], o.Stdout, c[2])
		}
	}
}

// startNode runs a node until the test ends, and returns its standard output.
func startNode(t *testing.T, args []string) *cmdtest.Output {
	t.Helper()
	return cmdtest.Start(t, cmdtest.Command(t.Context(), args...), t.Output()).Out
}

// commandsOf returns the command lines of a page that match a pattern, without their comments.
// If the page has the marker "run", only that part counts.
func commandsOf(t *testing.T, name, pattern string) (lines []string) {
	t.Helper()
	command := regexp.MustCompile(`(?m)^    (` + pattern + `)[^#\n]*`)
	text := page(t, name)
	if strings.Contains(text, "<!-- test: run -->") {
		text = pagetest.FindPart(t, text, "run")
	}
	for _, line := range command.FindAllString(text, -1) {
		lines = append(lines, strings.TrimSpace(line))
	}
	if len(lines) == 0 {
		t.Fatalf("%s has no command %s", name, pattern)
	}
	return lines
}

// shellWords returns the arguments of a command line. It knows '…' and $(ringfence …).
func shellWords(t *testing.T, line string) []string {
	t.Helper()
	words := regexp.MustCompile(`'[^']*'|\$\([^)]*\)|\S+`).FindAllString(line, -1)[1:]
	for i, w := range words {
		words[i] = strings.Trim(w, "'")
		if strings.HasPrefix(w, "$(") {
			o := cmdtest.Run(t, shellWords(t, w[2:len(w)-1])...)
			o.Want(t, 0)
			words[i] = strings.TrimSpace(o.Stdout)
		}
	}
	return words
}

// TestManualOfOneNode runs the manual's commands for TLS, and then the examples of the other pages
// against the node that they have started.
func TestManualOfOneNode(t *testing.T) {
	slowtest.Only(t)
	lines := slices.Concat(
		commandsOf(t, "docs/security.md", "ringfence"),
		commandsOf(t, "docs/admin-api.md", "curl"),
		commandsOf(t, "docs/monitoring.md", "ringfence|curl"),
		commandsOf(t, "docs/troubleshooting.md", "ringfence"),
		commandsOf(t, "docs/objects.md", "ringfence"),
		[]string{"ringfence call Sheet/berlin Fill 0"},
		commandsOf(t, "docs/export.md", "ringfence"),
		commandsOf(t, "docs/reference.md", "ringfence"),
		commandsOf(t, "../transport/web/README.md", "curl"),
		[]string{"ringfence call Sheet/ada Fill 0"},
		commandsOf(t, "../actor/sqlite/README.md", "ringfence"))
	_, export, _ := strings.Cut(page(t, "docs/export.md"), "```json\n")
	export, _, _ = strings.Cut(export, "```")
	metrics := page(t, "docs/reference.md")
	at, err := local.FreeAddrs(2)
	if err != nil {
		t.Fatal(err)
	}
	ours := strings.NewReplacer("localhost:7422", at[0].HTTP, "localhost:7423", at[1].HTTP,
		"Cart/", "Sheet/", "Shop/", "Sheet/", "FROM item", "FROM cell")
	t.Chdir(t.TempDir())
	t.Setenv("RINGFENCE_SERVER", at[0].Listen)
	t.Setenv(shell.TLSEnv, "certs/admin/ann")
	for _, line := range lines {
		switch args := shellWords(t, ours.Replace(line)); {
		case args[0] == "node":
			startWeb(t, append(args, "--listen", at[0].Listen, "--gossip", at[0].Gossip,
				"--http", at[0].HTTP, "--web", at[1].HTTP, "--web-open")...)
		case args[0] == "tail":
			tail := cmdtest.Start(t, cmdtest.Command(t.Context(), args...), nil)
			cmdtest.EventuallyWithin(t, cmdtest.Patience, line, func() bool {
				tail.CheckRunning(t)
				return strings.Contains(tail.Out.String(), "following node")
			})
			tail.Interrupt(t)
		case args[0] == "-d":
			if status, body := post(t, "http://"+args[2], args[1]); status != http.StatusOK {
				t.Errorf("%s: %d %s", line, status, body)
			}
		case strings.HasSuffix(line, "/readyz"):
			get(t, "http://"+args[0])
		case strings.HasSuffix(line, "/metrics"):
			checkMetrics(t, metrics, get(t, "http://"+args[0]))
		case strings.HasPrefix(line, "curl"):
			body := get(t, "http://"+args[0])
			if !json.Valid([]byte(body)) || strings.Contains(body, `"detail"`) {
				t.Errorf("%s: %s", line, body)
			}
		default:
			cmdtest.Run(t, args...).Want(t, 0)
		}
	}
	if err := os.WriteFile("example.jsonl", []byte(export), 0o600); err != nil {
		t.Fatal(err)
	}
	cmdtest.Run(t, "import", "example.jsonl").Want(t, 0)
}
