package js

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/nodeapi"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// arity is how many arguments a function takes.
type arity struct{ least, most int }

var (
	declaredMember = regexp.MustCompile(`(?m)^  (\w+)[^(\n]*\(([^)]*)`)
	nestedType     = regexp.MustCompile(`\[[^][]*\]|<[^<>]*>`)
)

// readDeclared returns the functions of an interface in runtime/border.d.ts.
func readDeclared(t *testing.T, name string) map[string]arity {
	t.Helper()
	text, err := os.ReadFile("runtime/border.d.ts")
	if err != nil {
		t.Fatal(err)
	}
	_, body, _ := strings.Cut(string(text), "interface "+name+" {")
	body, _, _ = strings.Cut(body, "\n}")
	for nestedType.MatchString(body) { // its labels are not parameters
		body = nestedType.ReplaceAllString(body, "")
	}
	all := map[string]arity{}
	for _, m := range declaredMember.FindAllStringSubmatch(body, -1) {
		n := strings.Count(m[2], ":")
		a := arity{n - strings.Count(m[2], "?:"), n}
		if strings.Contains(m[2], "...") {
			a = arity{a.least - 1, math.MaxInt}
		}
		all[m[1]] = a
	}
	return all
}

func TestDeclaredFunctionsExist(t *testing.T) {
	iso := &isolate{version: &version{Program: new(program.Program)}}
	vm, err := engine.New(engine.Config{Memory: 64 << 20, Funcs: iso.funcs(),
		PlainFuncs: value.PlainFuncs, BorrowFuncs: nodeapi.Funcs,
		Module: findModule, Failure: failureOf},
		&engine.Module{Name: runtimePrefix + "names.js", Source: []byte(`
			import * as Exports from "./main.js"
			import { host as Host, handlers as Handlers } from "./host.js"
			export const names = (table) => Object.keys({ Host, Exports, Handlers }[table])`)})
	if err != nil {
		t.Fatal(err)
	}
	defer vm.Close()
	for _, table := range []string{"Host", "Exports", "Handlers"} {
		names, err := vm.Call("names", table)
		if err != nil {
			t.Fatal(err)
		}
		declared := readDeclared(t, table)
		for _, name := range texts(names.([]any)) {
			if _, ok := declared[name]; !ok {
				t.Errorf("%s.%s exists, but runtime/border.d.ts does not declare it", table, name)
			}
			delete(declared, name)
		}
		for name := range declared {
			t.Errorf("runtime/border.d.ts declares %s.%s, which does not exist", table, name)
		}
	}
}

// crossings are the methods that take the name of a JavaScript function, followed by its arguments.
// The number is how many arguments each adds of its own.
var crossings = map[string]map[string]int{
	"Exports": {"Step": 0, "Call": 0, "Post": 0, "Import": 1},
	"Handlers": {"event": 1, "eventOn": 1, "handler": 1, "handle": 1, "call": 1, "post": 1,
		"runHandler": 1},
}

func dropKey(element ast.Expr) ast.Expr {
	if pair, ok := element.(*ast.KeyValueExpr); ok {
		return pair.Value
	}
	return element
}

// findCrossing returns the function of a table that n calls, or "". The count of its arguments is
// negative if only the running program knows it.
func findCrossing(n ast.Node, table string) (name string, count int) {
	var args []ast.Expr
	known := false
	switch n := n.(type) {
	case *ast.CompositeLit:
		if id, ok := n.Type.(*ast.Ident); ok && id.Name == "callback" && len(n.Elts) >= 2 {
			args = []ast.Expr{dropKey(n.Elts[0])}
			if list, ok := dropKey(n.Elts[1]).(*ast.CompositeLit); ok {
				args, known = append(args, list.Elts...), true
			}
			if table == "Handlers" { // the arguments of the export "event" name one
				args, count = args[1:], 1
			}
		}
	case *ast.CallExpr:
		if method, ok := n.Fun.(*ast.SelectorExpr); ok {
			if count, ok = crossings[table][method.Sel.Name]; ok {
				args, known = n.Args, !n.Ellipsis.IsValid()
			}
		}
	}
	for i, arg := range args {
		if text, ok := arg.(*ast.BasicLit); ok && text.Kind == token.STRING {
			count += len(args[i+1:])
			if !known {
				count = -1
			}
			return strings.Trim(text.Value, "\"`"), count
		}
	}
	return "", 0
}

// Go has no table of what it calls, so this test reads the calls. It also demands a call of each
// function, and so fails if it no longer recognizes them.
func TestGoCallsJavaScriptAsDeclared(t *testing.T) {
	paths, _ := filepath.Glob("*.go") // the pattern is valid
	paths = slices.DeleteFunc(paths, func(p string) bool { return strings.HasSuffix(p, "_test.go") })
	files := token.NewFileSet()
	for table := range crossings {
		declared := readDeclared(t, table)
		uncalled := maps.Clone(declared)
		delete(uncalled, "failure") // the engine calls these three
		delete(uncalled, "handledLate")
		delete(uncalled, "unhandled")
		for _, path := range paths {
			file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for n := range ast.Preorder(file) {
				name, count := findCrossing(n, table)
				delete(uncalled, name)
				switch want, ok := declared[name]; {
				case name == "":
				case !ok:
					t.Errorf("%s: %s.%s is not declared", files.Position(n.Pos()), table, name)
				case count >= 0 && (count < want.least || count > want.most):
					t.Errorf("%s: %s.%s gets %d arguments, want %+v", files.Position(n.Pos()),
						table, name, count, want)
				}
			}
		}
		for name := range uncalled {
			t.Errorf("runtime/border.d.ts declares %s.%s, which Go never calls", table, name)
		}
	}
}

// listEntryModules returns the modules that need no importer: see also runtime/lazy.js.
func listEntryModules() []string {
	all := []string{"runtime/main.js", "runtime/modules/*.js",
		"runtime" + strings.TrimPrefix(workflowModule, ".")}
	for _, module := range storeModules {
		all = append(all, "runtime"+strings.TrimPrefix(module, "."))
	}
	for _, module := range localModules {
		all = append(all, "runtime"+strings.TrimPrefix(module, "."))
	}
	lazy := regexp.MustCompile(`(?:load\(|defineLazily\([^"]*)"\./([\w-]+\.js)"`)
	for _, m := range runtimeModules() {
		for _, match := range lazy.FindAllSubmatch(m.Source, -1) {
			if file := "runtime/" + string(match[1]); !slices.Contains(all, file) {
				all = append(all, file)
			}
		}
	}
	return all
}

// In a cycle, whether a module finds its imports initialized depends on which is loaded first.
func TestRuntimeHasNoImportCycles(t *testing.T) {
	slowtest.Only(t)
	built := api.Build(api.BuildOptions{EntryPoints: listEntryModules(), Bundle: true,
		Format: api.FormatESModule, Metafile: true,
		Outdir: t.TempDir(), External: []string{"node:*", "cloudflare:*"}})
	var graph struct {
		Inputs map[string]struct{ Imports []struct{ Path string } }
	}
	if err := json.Unmarshal([]byte(built.Metafile), &graph); err != nil {
		t.Fatal(err, built.Errors)
	}
	if got, want := len(graph.Inputs), len(runtimeModules())-len(facades); got != want {
		t.Errorf("%d of %d modules are imported", got, want)
	}
	seen := map[string]bool{}
	var visit func(file string, importers []string)
	visit = func(file string, importers []string) {
		if i := slices.Index(importers, file); i >= 0 {
			t.Errorf("import cycle: %s -> %s", strings.Join(importers[i:], " -> "), file)
		}
		if seen[file] {
			return
		}
		seen[file] = true
		for _, imported := range graph.Inputs[file].Imports {
			if imported.Path != file { // a module may import itself to list its own exports
				visit(imported.Path, append(importers, file))
			}
		}
	}
	for _, file := range slices.Sorted(maps.Keys(graph.Inputs)) {
		visit(file, nil)
	}
}
