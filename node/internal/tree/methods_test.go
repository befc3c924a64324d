package tree

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"
)

// maxHostMethods bounds the methods of the host's four big types together. They share a lock and
// all their fields, so each further method is one more that a reader must keep in mind.
const maxHostMethods = 370

func TestTheHostsBigTypesDoNotGrow(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(root(t), "actor/host/*.go"))
	if err != nil {
		t.Fatal(err)
	}
	methods := map[string]int{}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range f.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv != nil {
				methods[strings.TrimPrefix(types.ExprString(fn.Recv.List[0].Type), "*")]++
			}
		}
	}
	total := 0
	for _, name := range []string{"Host", "ownedShard", "instance", "run"} {
		if methods[name] == 0 {
			t.Errorf("actor/host has no type %s with methods", name)
		}
		t.Logf("%s has %d methods", name, methods[name])
		total += methods[name]
	}
	if total > maxHostMethods {
		t.Errorf("the four types have %d methods, want at most %d; give new state a type of its "+
			"own, and do not turn methods into functions", total, maxHostMethods)
	}
}
