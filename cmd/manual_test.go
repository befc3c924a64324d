package cmd

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/ringfence/ringfence/cmd/internal/local"
	"github.com/ringfence/ringfence/transport/freeport"
)

func manual(t *testing.T) string {
	t.Helper()
	b, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestManualIsComplete checks that README.md has every command, and every flag of the commands that
// run or ask a cluster.
func TestManualIsComplete(t *testing.T) {
	text := manual(t)
	want := func(code string) {
		if !regexp.MustCompile("`" + regexp.QuoteMeta(code) + "[` ]").MatchString(text) {
			t.Errorf("README.md does not mention `%s`", code)
		}
	}
	all := (&app{name: "ringfence"}).root().Commands()
	for _, c := range all {
		if c.Name() == "cert" {
			all = append(all, c.Commands()...)
		}
	}
	for _, c := range all {
		if c.Name() == "help" || c.Hidden {
			continue
		}
		want(strings.TrimPrefix(c.CommandPath(), "ringfence "))
		if slices.Contains([]string{"dev", "node", "call", "init", "issue"}, c.Name()) {
			c.Flags().VisitAll(func(f *pflag.Flag) {
				if !f.Hidden {
					want("--" + f.Name)
				}
			})
		}
	}
}

// TestManualWorks runs the commands of README.md that make a cluster by hand, in their order. It
// changes the ports, because other programs may use the usual ones.
func TestManualWorks(t *testing.T) {
	t.Parallel()
	text := manual(t)
	var section string
	for _, name := range []string{"On several machines", "Growing and shrinking"} {
		_, s, found := strings.Cut(text, "\n## "+name+"\n")
		if !found {
			t.Fatalf("README.md has no section %q", name)
		}
		s, _, _ = strings.Cut(s, "\n## ")
		section += s
	}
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
	var starting []*lines
	for _, c := range commands {
		line := strings.ReplaceAll(port.ReplaceAllStringFunc(c[1], moved), "data/", dir+"/")
		args := strings.Fields(line)
		if args[0] == "node" {
			starting = append(starting, startNode(t, args))
			continue
		}
		for _, out := range starting {
			if !out.wait(time.After(time.Minute), nil, "serving at") {
				t.Fatalf("before %q: a node does not serve", c[1])
			}
		}
		starting = nil
		if !strings.Contains(line, "--server") {
			args = append(args, "--server", moved("127.0.0.1:7420"))
		}
		// On a busy machine, a node may need long to leave.
		o := runProgram(t, append(args, "--timeout", "55s")...)
		o.want(t, 0)
		if c[2] != "" && strings.TrimSpace(o.stdout) != c[2] {
			t.Errorf("%s printed %q, want %q", c[1], o.stdout, c[2])
		}
	}
}

// startNode runs a node until the test ends, and returns its standard output.
func startNode(t *testing.T, args []string) *lines {
	t.Helper()
	c, out := program(t.Context(), args...), newLines()
	c.Stdout, c.Stderr = out, t.Output()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Wait() }) // the end of the test's context has killed it
	return out
}

// commandsOf returns the command lines of a page that match a pattern, without their comments.
func commandsOf(t *testing.T, page, pattern string) (lines []string) {
	t.Helper()
	b, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range regexp.MustCompile(`(?m)^    (`+pattern+`)[^#\n]*`).FindAll(b, -1) {
		lines = append(lines, strings.TrimSpace(string(line)))
	}
	if len(lines) == 0 {
		t.Fatalf("%s has no command %s", page, pattern)
	}
	return lines
}

// shellWords returns the arguments of a command line. It knows '…' and $(ringfence …).
func shellWords(t *testing.T, line string) []string {
	t.Helper()
	words := regexp.MustCompile(`'[^']*'|\$\([^)]*\)|\S+`).FindAllString(line, -1)[1:]
	for i, w := range words {
		if words[i] = strings.Trim(w, "'"); strings.HasPrefix(w, "$(") {
			o := runProgram(t, shellWords(t, w[2:len(w)-1])...)
			o.want(t, 0)
			words[i] = strings.TrimSpace(o.stdout)
		}
	}
	return words
}

// TestManualOfOneNode runs the manual's commands for TLS, and then those for curl and SQL against
// the node that they have started.
func TestManualOfOneNode(t *testing.T) {
	lines := slices.Concat(
		commandsOf(t, "README.md", `ringfence (cert|.* --tls)|curl`),
		commandsOf(t, "ringfence/deploy/README.md", "ringfence cert issue"),
		commandsOf(t, "../transport/web/README.md", "curl"),
		[]string{"ringfence call Sheet/ada Fill 0"},
		commandsOf(t, "../actor/sqlite/README.md", "ringfence"))
	at, err := local.FreeAddrs(2)
	if err != nil {
		t.Fatal(err)
	}
	ours := strings.NewReplacer("localhost:7422", at[0].HTTP, "localhost:7423", at[1].HTTP,
		"Cart/", "Sheet/", "FROM item", "FROM cell")
	t.Chdir(t.TempDir())
	t.Setenv("RINGFENCE_SERVER", at[0].Listen)
	t.Setenv(tlsEnv, "certs/admin/ann")
	for _, line := range lines {
		switch args := shellWords(t, ours.Replace(line)); {
		case args[0] == "node":
			startWeb(t, append(args, "--listen", at[0].Listen, "--gossip", at[0].Gossip,
				"--http", at[0].HTTP, "--web", at[1].HTTP, "--web-open")...)
		case args[0] == "-d":
			if status, body := post(t, "http://"+args[2], args[1]); status != http.StatusOK {
				t.Errorf("%s: %d %s", line, status, body)
			}
		case strings.HasPrefix(line, "curl"):
			body := get(t, "http://"+args[0])
			if !json.Valid([]byte(body)) || strings.Contains(body, `"detail"`) {
				t.Errorf("%s: %s", line, body)
			}
		default:
			runProgram(t, args...).want(t, 0)
		}
	}
}
