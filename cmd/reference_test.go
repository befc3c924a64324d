package cmd

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// These tests compare the tables of the manual with the code, in both directions. The one for the
// limits links nothing, and is in node/internal/tree.

// tablesOf returns the tables of a section of a page, as rows of cells. Row 0 is the head.
func tablesOf(t *testing.T, text, section string) (tables [][][]string) {
	t.Helper()
	_, text, _ = strings.Cut(text, "\n## "+section+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	for _, table := range regexp.MustCompile(`(?m)(^\|.*\n)+`).FindAllString(text, -1) {
		var rows [][]string
		for line := range strings.Lines(table) {
			if !strings.HasPrefix(line, "|---") {
				rows = append(rows, strings.Split(strings.Trim(line, "| \n"), " | "))
			}
		}
		tables = append(tables, rows)
	}
	if len(tables) == 0 {
		t.Fatalf("the section %q has no table", section)
	}
	return tables
}

// spans returns the first group of each match of a pattern.
func spans(pattern, text string) (all []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

const codeSpan = "`([^`]+)`"

// firstColumn returns the code in the first cells of a section's tables.
func firstColumn(t *testing.T, text, section, pattern string) (all []string) {
	t.Helper()
	for _, table := range tablesOf(t, text, section) {
		for _, row := range table[1:] {
			all = append(all, spans(pattern, row[0])...)
		}
	}
	return all
}

// sameSet reports what only the page or only the code has, and what the page has twice.
func sameSet(t *testing.T, what string, documented, actual []string) {
	t.Helper()
	for i, name := range documented {
		if !slices.Contains(actual, name) {
			t.Errorf("the manual has the %s %q, and the code does not", what, name)
		} else if slices.Index(documented, name) != i {
			t.Errorf("the manual has the %s %q twice", what, name)
		}
	}
	for _, name := range actual {
		if !slices.Contains(documented, name) {
			t.Errorf("the manual lacks the %s %q", what, name)
		}
	}
}

// userCommands returns the commands that the help shows, by name. One workload stands for bench,
// and one shell for completion.
func userCommands(t *testing.T) map[string]*cobra.Command {
	unsetenv(t, serverEnv)
	unsetenv(t, tlsEnv)
	all := map[string]*cobra.Command{}
	for _, c := range (&app{name: "ringfence"}).root().Commands() {
		switch {
		case c.Hidden || c.Name() == "help":
		case c.Name() == "cert" || c.Name() == "backup" || c.Name() == "secret":
			for _, sub := range c.Commands() {
				all[c.Name()+" "+sub.Name()] = sub
			}
		case c.HasSubCommands():
			all[c.Name()] = c.Commands()[0]
		default:
			all[c.Name()] = c
		}
	}
	return all
}

func TestReferenceHasEveryCommand(t *testing.T) {
	sameSet(t, "command",
		firstColumn(t, page(t, "docs/reference.md"), "Commands", "`([a-z]+(?: [a-z]+)?)[^`]*`"),
		slices.Collect(maps.Keys(userCommands(t))))
}

func TestReferenceHasEveryFlag(t *testing.T) {
	commands := userCommands(t)
	var documented, actual []string
	for _, table := range tablesOf(t, page(t, "docs/reference.md"), "Flags") {
		names := spans(codeSpan, table[0][0])
		if strings.HasPrefix(table[0][0], "every command") { // its head names the exceptions
			but := names
			names = slices.DeleteFunc(slices.Collect(maps.Keys(commands)),
				func(name string) bool { return slices.Contains(but, name) })
		}
		for _, name := range names {
			c := commands[name]
			if c == nil {
				t.Fatalf("a table is about the unknown command %q", name)
			}
			for _, row := range table[1:] {
				for _, flag := range spans("`--([^`]+)`", row[0]) {
					documented = append(documented, name+" --"+flag)
					if f := c.Flag(flag); f != nil && !isDefault(f, row[1]) {
						t.Errorf("%s --%s: the default is not %s, but %q: %s", name, flag, row[1],
							f.DefValue, f.Usage)
					}
				}
			}
		}
	}
	for name, c := range commands {
		add := func(f *pflag.Flag) {
			// The manual leaves the flags of workloads and shells to their help.
			own := name == "bench" || name == "completion"
			if flag := name + " --" + f.Name; !f.Hidden && (!own || slices.Contains(documented, flag)) {
				actual = append(actual, flag)
			}
		}
		c.LocalFlags().VisitAll(add)
		c.InheritedFlags().VisitAll(add)
	}
	sameSet(t, "flag", documented, actual)
}

// isDefault reports whether a cell has a flag's default: its value as code, or else words.
func isDefault(f *pflag.Flag, cell string) bool {
	def := strings.Trim(f.DefValue, "[]")
	if inHelp := spans(`\(default ([^ )]+)\)`, f.Usage); inHelp != nil {
		def = inHelp[0] // the node fills it in
	}
	if !strings.HasPrefix(cell, "`") {
		return def == "" || def == "0" || def == "false" || f.Name == "json"
	}
	cell = strings.Trim(cell, "`")
	if d, err := time.ParseDuration(cell); err == nil {
		cell = d.String()
	}
	var mib int
	if _, err := fmt.Sscanf(cell, "%dMiB", &mib); err == nil {
		cell = fmt.Sprint(mib << 20)
	}
	return cell == def
}

// sourceOf returns the Go files in and below a folder, without tests.
func sourceOf(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
			var b []byte
			b, err = os.ReadFile(path)
			all.Write(b)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all.String()
}

func TestReferenceHasEveryVariableAndExitCode(t *testing.T) {
	text, source := page(t, "docs/reference.md"), sourceOf(t, ".")
	sameSet(t, "variable", firstColumn(t, text, "Environment variables", codeSpan), slices.Concat(
		spans(`"(RINGFENCE_[A-Z_]+)[="]`, source),
		spans(`os\.(?:Getenv|LookupEnv)\("(\w+)"`, source),
		[]string{"GOMEMLIMIT", "TMPDIR"})) // Go reads these
	sameSet(t, "exit code", firstColumn(t, text, "Exit codes", `(\d+)`),
		append(spans(`(?m)^\t[eE]xit[A-Z]\w* += (\d+)`, source), "0"))
	sameSet(t, "GOGC", spans(`(\d+)`, spans("\\| `GOGC` \\|(.*)", text)[0]),
		spans(`const gcPercent = (\d+)`, source))
}

func TestAdminAPIHasEveryOperation(t *testing.T) {
	var served []string
	for _, row := range spans(`(?m)^\t\t(\{name: ".*)`, sourceOf(t, "../node/admin")) {
		if !strings.Contains(row, "msgpack: true") { // those are not served over HTTP
			served = append(served, spans(`"(.+?)"`, row)[0])
		}
	}
	sameSet(t, "operation", firstColumn(t, page(t, "docs/admin-api.md"), "Operations", codeSpan),
		append(served, "call-as", "login", "logout"))
}

// checkMetrics compares the metrics of monitoring.md, and their types, with what a node has served.
// source has the metrics that a healthy node leaves out.
func checkMetrics(t *testing.T, text, served, source string) {
	t.Helper()
	actual := spans(`(?m)^# TYPE (ringfence_.*)`, served)
	for _, name := range spans(`"(ringfence_\w+_total)"`, source) {
		actual = append(actual, name+" counter")
	}
	for _, name := range spans(`gauge\("(gateway_\w+)"`, source) { // see TestGatewayProbes
		actual = append(actual, "ringfence_"+name+" gauge")
	}
	for _, kind := range []string{"gauge", "counter"} { // see TestBackupDrill, TestOperating
		for _, name := range spans(kind+`\("((?:backup|workers)_\w+)"`, source) {
			actual = append(actual, "ringfence_"+name+" "+kind)
		}
	}
	var documented []string
	for _, table := range tablesOf(t, text, "All metrics") {
		for _, row := range table[1:] {
			documented = append(documented, strings.Trim(row[0], "`")+" "+row[1])
		}
	}
	sameSet(t, "metric", documented, actual)
	for _, name := range spans("`(ringfence_\\w+)`", text) {
		if !slices.ContainsFunc(actual, func(m string) bool { return strings.HasPrefix(m, name+" ") }) {
			t.Errorf("the manual names the unknown metric %s", name)
		}
	}
}
