package gen

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/types"
)

const flowPath = actorPath + "/flow"

// defineFlow returns the class of one call, or nil if it is not a call of flow.Define.
func (p *pkg) defineFlow(call *ast.CallExpr) *class {
	name := calledName(call.Fun)
	fn, ok := p.info.Uses[name].(*types.Func)
	if !ok || fn.Pkg() == nil || fn.Pkg().Path() != flowPath || fn.Name() != "Define" ||
		len(call.Args) < 3 {
		return nil
	}
	c := &class{pos: call.Pos(), name: p.text(call.Args[0]), flow: fn.Pkg(),
		result: p.findResult(call.Args[2]), release: p.release(call.Args[3:])}
	if v := p.info.Types[call.Args[1]].Value; v != nil && v.Kind() == constant.Int {
		c.release[0], _ = constant.Int64Val(v)
	}
	if inst, ok := p.info.Instances[name]; ok && inst.TypeArgs.Len() == 1 {
		c.typ = inst.TypeArgs.At(0)
	} else if sig, ok := p.info.Types[call.Args[2]].Type.(*types.Signature); ok &&
		sig.Params().Len() == 2 {
		c.typ = sig.Params().At(1).Type()
	}
	return c
}

// flowMethods returns the methods of a flow that are meant for callers, sorted by name.
func (p *pkg) flowMethods(c *class) ([]method, error) {
	typ := func(name string) types.Type { return c.flow.Scope().Lookup(name).Type() }
	methods := []method{
		{name: "Cancel", doc: `Cancel lets the next step that is not finished fail with "canceled".`},
		{name: "Result", result: typ("Outcome"),
			doc: "Result waits a few seconds for the run's end. Await waits longer."},
		{name: "Signal", param: "event", arg: typ("Event"),
			doc: "Signal stores an event for the Wait of its name. The first of a name wins."},
		{name: "Start", arg: c.typ,
			doc: "Start lets the run begin, and does not wait for it. A second Start does " +
				"nothing."},
		{name: "Status", result: typ("Status"), doc: "Status says how far the run has come."},
		{name: "TrySignal", param: "event", arg: typ("Event"), result: types.Typ[types.Bool],
			doc: "TrySignal is Signal, and reports whether the event has counted."},
		{name: "TryStart", arg: c.typ, result: types.Typ[types.Bool],
			doc: "TryStart is Start, and reports whether this call has started the run."},
	}
	if why := p.unnamable(c.typ); why != "" {
		return nil, c.badArgument(why)
	}
	if !travels(c.typ) {
		return nil, c.badArgument("it cannot be sent")
	}
	return methods, nil
}

func (c *class) badArgument(why string) error {
	return fmt.Errorf("flow %s takes a %s: %s", c.name, short(c.typ), why)
}
