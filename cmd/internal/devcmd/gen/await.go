package gen

import (
	"fmt"
	"go/ast"
	"go/types"
)

// findResult returns the R of the flow.WithResult that has made a flow's function, or nil. It
// follows variables to the values with which the package declares them.
func (p *pkg) findResult(fn ast.Expr) types.Type {
	const maxVariables = 8 // code that does not compile may declare them in a cycle
	for range maxVariables {
		switch e := ast.Unparen(fn).(type) {
		case *ast.Ident:
			fn = p.findInitializer(p.info.Uses[e])
		case *ast.CallExpr:
			name := calledName(e.Fun)
			f, ok := p.info.Uses[name].(*types.Func)
			if args := p.info.Instances[name].TypeArgs; ok && args.Len() == 2 &&
				f.FullName() == flowPath+".WithResult" {
				return args.At(1)
			}
			return nil
		}
	}
	return nil
}

// findInitializer returns the expression with which a variable is declared, or nil.
func (p *pkg) findInitializer(v types.Object) ast.Expr {
	if v == nil {
		return nil
	}
	for _, f := range p.files {
		for n := range ast.Preorder(f) {
			switch n := n.(type) {
			case *ast.ValueSpec:
				for i, name := range n.Names {
					if name.Pos() == v.Pos() && len(n.Values) == len(n.Names) {
						return n.Values[i]
					}
				}
			case *ast.AssignStmt:
				for i, name := range n.Lhs {
					if name.Pos() == v.Pos() && len(n.Rhs) == len(n.Lhs) {
						return n.Rhs[i]
					}
				}
			}
		}
	}
	return nil
}

// canWrite reports whether the stub's file can name a flow's result. A result that it cannot name
// is no error: such a flow had a stub before stubs had Await.
func (p *pkg) canWrite(t types.Type) bool {
	if n, ok := t.(*types.Named); ok && n.Obj().Parent() == p.types.Scope() {
		return p.unnamableArgs(n.TypeArgs()) == ""
	}
	return t != nil && p.unnamable(t) == ""
}

// writeAwait writes the method Await of a flow's reference, unless the package has one of its own.
func (w *writer) writeAwait(c *class) {
	stub := c.stub()
	if c.flow == nil || w.pkg.taken[stub+".Await"] {
		return
	}
	context, flow := w.load("context", "context"), w.load(flowPath, "flow")
	result, typed := w.imports[actorPath]+".Raw", w.pkg.canWrite(c.result)
	if typed {
		result = w.typ(c.result)
	}
	taken := identifiers(context, flow, result)
	r, ctx := unused("r", taken), unused("ctx", taken)
	head := fmt.Sprintf("func (%s %s) Await(%s %s.Context)", r, stub, ctx, context)
	call := fmt.Sprintf("%s.Await[%s](%s, %s.Ref)", flow, result, ctx, r)
	const more = "If the run has failed, the error is flow.ErrFailed. Give ctx a deadline."
	if typed {
		comment(&w.body, "Await waits until the run has ended, and returns its result.\n"+more, "")
		fmt.Fprintf(&w.body, "%s (%s, error) {\n\treturn %s\n}\n", head, result, call)
		return
	}
	comment(&w.body, "Await waits until the run has ended.\n"+more, "")
	fmt.Fprintf(&w.body, "%s error {\n\t_, err := %s\n\treturn err\n}\n", head, call)
}
