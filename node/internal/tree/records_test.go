package tree

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"
)

// Code may name one record, to read or write it. A list or range of records would miss a new one.
func TestOnlyTheTableListsRecords(t *testing.T) {
	t.Parallel()
	for dir, src := range readModule(t) {
		if src.imports[module+"/store/shard"] == "" {
			continue
		}
		files, _ := filepath.Glob(filepath.Join(root(t), dir, "*.go"))
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			for _, at := range findRecordLists(t, file, nil) {
				t.Errorf("%v lists or orders records: ask store/shard/records.go for a trait", at)
			}
		}
	}
}

func TestListsOfRecordsAreFound(t *testing.T) {
	for code, want := range map[string]bool{
		"_ = n < shard.MetaExpiry":                          true,
		"f(shard.MetaReceipts + 1)":                         true,
		"f(g(shard.MetaHold), g(shard.MetaSize))":           true,
		"_ = n == shard.MetaHold || n == shard.MetaSize":    true,
		"_ = []byte{shard.MetaHold, shard.MetaSize}":        true,
		"switch n { case shard.MetaHold, shard.MetaSize: }": true,
		"shard.MetaKey(c, k, shard.MetaHold)":               false,
		"_ = n == shard.MetaHold":                           false,
	} {
		if got := findRecordLists(t, "", "package p; func _() {"+code+"}"); len(got) > 0 != want {
			t.Errorf("%s: found %v", code, got)
		}
	}
}

func findRecordLists(t *testing.T, name string, src any) (found []token.Position) {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, name, src, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for n := range ast.Preorder(file) {
		lists := false
		switch n := n.(type) {
		case *ast.BinaryExpr:
			lists = countRecords(n) > 1 ||
				n.Op != token.EQL && n.Op != token.NEQ && (isRecord(n.X) || isRecord(n.Y))
		case *ast.CaseClause:
			lists = countRecords(n.List...) > 1
		case *ast.CallExpr:
			lists = countRecords(n.Args...) > 1
		case *ast.CompositeLit:
			lists = countRecords(n.Elts...) > 1
		}
		if lists {
			found = append(found, set.Position(n.Pos()))
		}
	}
	return found
}

func countRecords(list ...ast.Expr) (count int) {
	for _, e := range list {
		ast.Inspect(e, func(n ast.Node) bool {
			if isRecord(n) {
				count++
			}
			_, isBody := n.(*ast.BlockStmt)
			return !isBody
		})
	}
	return count
}

func isRecord(n ast.Node) bool {
	s, ok := n.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	pkg, ok := s.X.(*ast.Ident)
	return ok && pkg.Name == "shard" && strings.HasPrefix(s.Sel.Name, "Meta") &&
		s.Sel.Name != "MetaKey"
}
