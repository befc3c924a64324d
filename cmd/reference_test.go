package cmd

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/deploycmd"
	"github.com/ringfence/ringfence/cmd/internal/movecmd"
	"github.com/ringfence/ringfence/cmd/internal/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/storecmd"
)

// These tests compare the tables of the manual with the code, in both directions. The one for the
// limits links nothing, and is in node/internal/tree. Those for operations and for declared metrics
// are in node/admin.

const codeSpan = "`([^`]+)`"

// userCommands returns the commands that the help shows, by name. One workload stands for bench,
// and one shell for completion.
func userCommands(t *testing.T) map[string]*cobra.Command {
	cmdtest.Unsetenv(t, shell.ServerEnv)
	cmdtest.Unsetenv(t, shell.TLSEnv)
	all := map[string]*cobra.Command{}
	a := &shell.App{Name: "ringfence"}
	root := newRoot(a)
	root.AddCommand(storecmd.NewCommands(a)...) // this test does not link Workers
	root.AddCommand(deploycmd.NewCache(a), movecmd.NewMove(a))
	var addLeaves func(*cobra.Command)
	addLeaves = func(c *cobra.Command) {
		if !c.HasSubCommands() || c.Name() == "runs" {
			all[strings.TrimPrefix(c.CommandPath(), a.Name+" ")] = c
		}
		for _, sub := range c.Commands() {
			if !sub.Hidden {
				addLeaves(sub)
			}
		}
	}
	for _, c := range root.Commands() {
		switch {
		case c.Hidden || c.Name() == "help":
		case c.HasSubCommands() && (c.Name() == "bench" || c.Name() == "completion"):
			all[c.Name()] = c.Commands()[0]
		default:
			addLeaves(c)
		}
	}
	return all
}

func TestReferenceHasEveryCommand(t *testing.T) {
	pagetest.CompareSets(t, "command",
		pagetest.ReadFirstColumn(t, readReference(t), "commands",
			"`([a-z0-9]+(?: [a-z][a-z-]*)*)[^`]*`"),
		slices.Collect(maps.Keys(userCommands(t))))
}

func TestReferenceHasEveryFlag(t *testing.T) {
	commands := userCommands(t)
	var documented, actual []string
	for _, table := range pagetest.FindTables(t, readReference(t), "flags") {
		names := pagetest.FindAll(codeSpan, table[0][0])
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
				for _, flag := range pagetest.FindAll("`--([^`]+)`", row[0]) {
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
	pagetest.CompareSets(t, "flag", documented, actual)
}

// isDefault reports whether a cell has a flag's default: its value as code, or else words.
func isDefault(f *pflag.Flag, cell string) bool {
	def := strings.Trim(f.DefValue, "[]")
	if inHelp := pagetest.FindAll(`\(default ([^ )]+)\)`, f.Usage); inHelp != nil {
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

// inspectCommands visits the syntax trees of this package and those below it, whatever their build
// tags, without tests. It is for what a running program cannot list: its constants, and its calls
// of os.Getenv.
func inspectCommands(t *testing.T, visit func(ast.Node)) {
	t.Helper()
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if filepath.Base(path) == "cmdtest" {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for n := range ast.Preorder(file) {
			visit(n)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// findConstants returns the values of the constants whose names match a pattern.
func findConstants(t *testing.T, pattern string) (values []string) {
	t.Helper()
	name := regexp.MustCompile(pattern)
	inspectCommands(t, func(n ast.Node) {
		if decl, ok := n.(*ast.GenDecl); ok && decl.Tok == token.CONST {
			for _, spec := range decl.Specs {
				spec := spec.(*ast.ValueSpec)
				for i, value := range spec.Values {
					if name.MatchString(spec.Names[i].Name) {
						values = append(values, types.ExprString(value))
					}
				}
			}
		}
	})
	return values
}

func TestReferenceHasEveryVariable(t *testing.T) {
	used := []string{"GOMEMLIMIT", "TMPDIR"} // Go reads these
	used = append(used, strings.Trim(findConstants(t, "^envVariable$")[0], `"`))
	used = append(used, binding.HyperdrivePrefix+"<BINDING>")
	own := regexp.MustCompile(`^.(RINGFENCE_[A-Z_]+)(=|.$)`)
	inspectCommands(t, func(n ast.Node) {
		switch n := n.(type) {
		case *ast.BasicLit:
			if m := own.FindStringSubmatch(n.Value); m != nil {
				used = append(used, m[1])
			}
		case *ast.IndexExpr: // package wrangler adds the .env files to the process's variables
			if name, ok := n.Index.(*ast.BasicLit); ok && types.ExprString(n.X) == "p.environ" {
				used = append(used, name.Value[1:len(name.Value)-1])
			}
		case *ast.CallExpr:
			if f := types.ExprString(n.Fun); f == "os.Getenv" || f == "os.LookupEnv" ||
				f == "shell.Setting" {
				if name, ok := n.Args[0].(*ast.BasicLit); ok {
					used = append(used, name.Value[1:len(name.Value)-1])
				}
			}
		}
	})
	text := readReference(t)
	documented := pagetest.ReadFirstColumn(t, text, "variables", codeSpan)
	pagetest.CompareSets(t, "variable", documented, used)
	root := newRoot(&shell.App{Name: "ringfence"})
	for _, name := range documented {
		if len(strays(root, []string{name + "=x"})) > 0 {
			t.Errorf("the manual has %s, but commands warn that it has no effect", name)
		}
	}
	pagetest.CompareSets(t, "GOGC",
		pagetest.FindAll(`(\d+)`, pagetest.FindAll("\\| `GOGC` \\|(.*)", text)[0]),
		findConstants(t, `^gcPercent$`))
}

func TestReferenceHasEveryExitCode(t *testing.T) {
	pagetest.CompareSets(t, "exit code",
		pagetest.ReadFirstColumn(t, readReference(t), "exit codes", `(\d+)`),
		append(findConstants(t, `^[eE]xit[A-Z]`), "0"))
}

func readReference(t *testing.T) string { return pagetest.Read(t, "docs/reference.md") }
