package access

import (
	"go/ast"
	"go/build"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"testing"

	"github.com/ringfence/ringfence/transport"
)

// TestEveryFrameHasARule compares Frames with the constants of type transport.Kind. A running
// program cannot list constants, so the test asks the type checker.
//
// The packages that serve the other entry points have TestEveryRequestHasARule,
// TestEveryRouteHasARule and TestEveryCommandHasARule.
func TestEveryFrameHasARule(t *testing.T) {
	scope, kinds := loadDeclarations(t, "../../transport"), 0
	for _, name := range scope.Names() {
		c, ok := scope.Lookup(name).(*types.Const)
		if !ok || c.Type() != scope.Lookup("Kind").Type() {
			continue
		}
		kinds++
		n, _ := constant.Uint64Val(c.Val())
		if _, ok := Frames[transport.Kind(n)]; !ok {
			t.Errorf("transport.%s has no row in Frames", name)
		}
	}
	if kinds < len(Frames) {
		t.Errorf("Frames has %d rows for %d kinds", len(Frames), kinds)
	}
}

// loadDeclarations returns what the package in dir declares, without loading its imports.
func loadDeclarations(t *testing.T, dir string) *types.Scope {
	t.Helper()
	listed, err := build.ImportDir(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	fset := token.NewFileSet()
	var files []*ast.File
	for _, name := range listed.GoFiles {
		f, err := parser.ParseFile(fset, filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	config := types.Config{IgnoreFuncBodies: true, Error: func(error) {}}
	pkg, _ := config.Check(listed.Name, fset, files, nil) // each import is an error
	return pkg.Scope()
}
