package cmd

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/movecmd"
	"github.com/ringfence/ringfence/cmd/internal/reference"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/storecmd"
	"github.com/ringfence/ringfence/node/admin"
)

var update = flag.Bool("update", false, "regenerate docs/reference.md")

func TestReferenceIsCurrent(t *testing.T) {
	const file = "docs/reference.md"
	want, err := referenceSource(t).Page()
	if err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	if pagetest.Read(t, file) != want {
		t.Errorf("cmd/%s is stale; run: go generate ./cmd/internal/reference", file)
	}
}

// referenceSource describes the stock binary, without the defaults that the environment sets.
func referenceSource(t *testing.T) reference.Source {
	cmdtest.Unsetenv(t, shell.ServerEnv)
	cmdtest.Unsetenv(t, shell.TLSEnv)

	// This test does not link Workers, which would register these commands.
	stores, move := shell.NewStoreCommands, shell.NewMoveCommand
	defer func() { shell.NewStoreCommands, shell.NewMoveCommand = stores, move }()
	storecmd.Register()
	movecmd.Register()

	guides := map[string][]string{}
	for _, m := range manualPages {
		for name := range strings.SplitSeq(m.commands, ", ") {
			guides[name] = append(guides[name], m.page)
		}
	}

	metrics, err := admin.Metrics()
	if err != nil {
		t.Fatal(err)
	}
	return reference.Source{
		Module:  "..",
		Root:    newRoot(&shell.App{Name: "ringfence"}),
		Guides:  guides,
		Metrics: append(metrics, backupcmd.StandbyMetrics()...),
	}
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
		if filepath.ToSlash(path) == "internal/shell/variables.go" { // it only describes variables
			return nil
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

func TestEveryVariableIsDescribed(t *testing.T) {
	used := []string{"GOMEMLIMIT", "TMPDIR", "JOURNAL_STREAM"} // Go and go-systemd read these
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

	var documented []string
	for _, v := range shell.Variables {
		documented = append(documented, v.Name)
		if v.Name == "GOGC" {
			pagetest.CompareSets(t, "GOGC", pagetest.FindAll(`(\d+)`, v.Purpose),
				findConstants(t, `^GCPercent$`))
		}
	}
	pagetest.CompareSets(t, "variable", documented, used)

	root := newRoot(&shell.App{Name: "ringfence"})
	for _, name := range documented {
		if len(strays(root, []string{name + "=x"})) > 0 {
			t.Errorf("the manual has %s, but commands warn that it has no effect", name)
		}
	}
}

func TestEveryExitCodeIsDescribed(t *testing.T) {
	var documented []string
	for n := range shell.ExitCodes {
		documented = append(documented, strconv.Itoa(n))
	}
	pagetest.CompareSets(t, "exit code", documented, append(findConstants(t, `^[eE]xit[A-Z]`), "0"))
}
