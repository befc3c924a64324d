package main

import (
	"go/ast"
	"go/token"
	"go/types"
)

// unrelatedInit returns the init statement of an if or a switch if it does not set what is tested,
// and nil otherwise.
func unrelatedInit(n ast.Node) ast.Stmt {
	var init ast.Stmt
	var tested []ast.Node

	switch n := n.(type) {
	case *ast.IfStmt:
		init = n.Init
		tested = append(tested, n.Cond)
	case *ast.TypeSwitchStmt:
		init = n.Init
		tested = append(tested, n.Assign)
	case *ast.SwitchStmt:
		init = n.Init
		if n.Tag != nil {
			tested = append(tested, n.Tag)
		}
		for _, clause := range n.Body.List {
			for _, e := range clause.(*ast.CaseClause).List {
				tested = append(tested, e)
			}
		}
	}

	if init == nil || sets(init, operands(tested)) {
		return nil
	}
	return init
}

// sets reports whether a statement sets one of the tested operands, and hides no other effect.
func sets(s ast.Stmt, tested map[string]bool) bool {
	switch s := s.(type) {
	case *ast.IncDecStmt:
		return tested[types.ExprString(s.X)]
	case *ast.AssignStmt:
		n := 0
		for _, target := range s.Lhs {
			if tested[types.ExprString(target)] {
				n++
			}
		}

		// The results of one call belong together, and new variables end with the if. But each
		// part of a parallel assignment is an effect of its own.
		if s.Tok == token.DEFINE || len(s.Rhs) == 1 {
			return n > 0
		}
		return n == len(s.Lhs)
	}
	return false
}

// operands returns the text of every expression within the nodes.
func operands(nodes []ast.Node) map[string]bool {
	found := make(map[string]bool)

	var visit func(ast.Node) bool
	visit = func(n ast.Node) bool {
		if e, ok := n.(ast.Expr); ok {
			found[types.ExprString(e)] = true
		}
		if field, ok := n.(*ast.SelectorExpr); ok {
			ast.Inspect(field.X, visit) // the field p.err is not the variable err
			return false
		}
		return true
	}

	for _, n := range nodes {
		ast.Inspect(n, visit)
	}
	return found
}
