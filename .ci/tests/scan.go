package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/doc"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A test is a function that go test runs: a test, a fuzz target, or an example with output.
type test struct {
	dir   string // from the top directory
	pkg   string // the import path
	name  string
	steps []string // empty if no step compiles its file
}

// scan returns the tests of some files.
func scan(fsys fs.FS, files []string) ([]test, error) {
	byDir := make(map[string][]string)
	for _, name := range files {
		byDir[path.Dir(name)] = append(byDir[path.Dir(name)], name)
	}

	var all []test
	for _, dir := range slices.Sorted(maps.Keys(byDir)) {
		tests, err := scanPackage(fsys, dir, byDir[dir])
		if err != nil {
			return nil, err
		}
		all = append(all, tests...)
	}
	return all, nil
}

func scanPackage(fsys fs.FS, dir string, names []string) ([]test, error) {
	moduleDir, pkg, err := findModule(fsys, dir)
	if err != nil {
		return nil, err
	}

	files := make(map[string]*ast.File)
	calls := make(callGraph)
	for _, name := range names {
		src, err := fs.ReadFile(fsys, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue // deleted, but still in git's index
		}
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, src, parser.ParseComments)
		if err != nil {
			return nil, err
		}
		files[name] = file
		calls.add(file)
	}

	var tests []test
	for _, name := range slices.Sorted(maps.Keys(files)) {
		usual := stepOfFile(fsys, moduleDir, name)
		for _, function := range testNames(files[name]) {
			t := test{dir: dir, pkg: pkg, name: function}
			if usual != "" {
				t.steps = chooseSteps(usual, calls.marks(function))
			}
			tests = append(tests, t)
		}
	}
	return tests, nil
}

// chooseSteps returns the steps of a test, given the usual step of its file.
func chooseSteps(usual string, m marks) []string {
	switch {
	case usual == "mutants": // no other step compiles the file
	case len(m.steps) > 0:
		return m.steps
	case usual == "test" && m.slow:
		return []string{"slow"}
	}
	return []string{usual}
}

// stepOfFile returns the step of those tests of a file that name none, or "" if no step compiles
// the file. Another module has a step with the name of its directory.
func stepOfFile(fsys fs.FS, moduleDir, name string) string {
	compiles := func(tags ...string) bool {
		c := build.Default
		c.BuildTags = tags
		c.OpenFile = func(name string) (io.ReadCloser, error) { return fsys.Open(name) }
		ok, err := c.MatchFile(path.Split(name))
		return ok && err == nil
	}

	switch {
	case compiles("slow") && moduleDir != ".":
		return path.Base(moduleDir)
	case compiles("slow") && strings.HasPrefix(name, "."): // ./... leaves these out
		return "tools"
	case compiles():
		return "test"
	case compiles("slow"):
		return "slow"
	case compiles("slow", "mutant"):
		return "mutants"
	}
	return ""
}

var moduleLine = regexp.MustCompile(`(?m)^module (\S+)`)

// findModule returns the directory of a package's module, and the package's import path.
func findModule(fsys fs.FS, dir string) (moduleDir, pkg string, err error) {
	below := ""
	for at := dir; ; at = path.Dir(at) {
		text, _ := fs.ReadFile(fsys, path.Join(at, "go.mod")) // most directories have none
		if m := moduleLine.FindSubmatch(text); m != nil {
			return at, path.Join(string(m[1]), below), nil
		}
		if at == "." {
			return "", "", fmt.Errorf("cannot find the module of %s: no go.mod is above it", dir)
		}
		below = path.Join(path.Base(at), below)
	}
}

var testName = regexp.MustCompile(`^(Test|Fuzz)($|\P{Ll})`)

func testNames(file *ast.File) []string {
	var names []string
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if ok && f.Recv == nil && f.Name.Name != "TestMain" && testName.MatchString(f.Name.Name) {
			names = append(names, f.Name.Name)
		}
	}

	for _, e := range doc.Examples(file) {
		if e.Output != "" || e.EmptyOutput {
			names = append(names, "Example"+e.Name)
		}
	}
	return names
}
