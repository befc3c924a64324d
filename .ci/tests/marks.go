package main

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// marks are what a function says of itself through package slowtest.
type marks struct {
	slow  bool     // it calls Only
	steps []string // the names that it gives to Step
}

// A callGraph has the functions of a package's test files by name. It does not follow methods,
// which would need types. A test that is marked only there is skipped by its step, and check
// reports that.
type callGraph map[string]*function

type function struct {
	marks
	uses []string // the names that it calls, or passes to a call
}

func (g callGraph) add(file *ast.File) {
	for _, decl := range file.Decls {
		d, ok := decl.(*ast.FuncDecl)
		if !ok || d.Recv != nil {
			continue
		}

		// Files with different build constraints may declare the same name.
		f := g[d.Name.Name]
		if f == nil {
			f = new(function)
			g[d.Name.Name] = f
		}
		for n := range ast.Preorder(d) {
			if call, ok := n.(*ast.CallExpr); ok {
				f.note(call)
			}
		}
	}
}

func (f *function) note(call *ast.CallExpr) {
	switch name := types.ExprString(call.Fun); {
	case name == "slowtest.Only":
		f.slow = true
	case name == "slowtest.Step" && len(call.Args) == 2:
		f.steps = append(f.steps, strings.Trim(types.ExprString(call.Args[1]), `"`))
	default:
		f.uses = append(f.uses, name)
	}

	for _, arg := range call.Args {
		if id, ok := arg.(*ast.Ident); ok {
			f.uses = append(f.uses, id.Name)
		}
	}
}

// marks returns the marks of a function and its helpers. A step that a function names itself
// overrides those of its helpers.
func (g callGraph) marks(name string) marks {
	var all marks
	seen := make(map[string]bool)

	for next := []string{name}; len(next) > 0; next = next[1:] {
		f := g[next[0]]
		if f == nil || seen[next[0]] {
			continue
		}
		seen[next[0]] = true

		all.slow = all.slow || f.slow
		all.steps = append(all.steps, f.steps...)
		if len(f.steps) == 0 {
			next = append(next, f.uses...)
		}
	}

	slices.Sort(all.steps)
	all.steps = slices.Compact(all.steps)
	return all
}
