package gen

import (
	"cmp"
	"errors"
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/hosting"
)

// class is a class that the package defines.
type class struct {
	name    string         // empty if it is not a constant
	typ     types.Type     // result type of its constructor, or argument of its flow; nil if unknown
	flow    *types.Package // package flow, if the class is made by its Define
	result  types.Type     // of a flow made with WithResult, if that is known
	pos     token.Pos      // position of the call of Define
	release [2]int64       // its StateVersion and Version, as far as they are constants
	methods []method
	err     error // why it gets no stub
}

// stub returns the name of the stub's type.
func (c *class) stub() string { return strings.ToUpper(c.name[:1]) + c.name[1:] + "Ref" }

// choose returns the classes that o asks for, sorted by name, with their methods. The error
// is about o. A mistake in one class goes into its err, so that the others get their stubs.
func (p *pkg) choose(o Options) ([]*class, error) {
	if o.Class != "" {
		if err := hosting.ValidateClass(o.Class); err != nil {
			return nil, fmt.Errorf("--class: %w", err)
		}
		if len(o.Types) > 1 {
			return nil, fmt.Errorf("--class %s with %d types: want one --type, or none", o.Class,
				len(o.Types))
		}
	}
	defined := p.defined()
	var chosen []*class
	for _, name := range o.Types {
		classes, err := p.ofType(defined, name, o.Class)
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, classes...)
	}
	if len(o.Types) == 0 {
		var err error
		if chosen, err = p.allOf(defined, o.Class); err != nil {
			return nil, err
		}
	}
	chosen = p.distinct(chosen)
	for _, c := range chosen {
		if c.err == nil {
			c.methods, c.err = p.callable(c)
			c.err = errors.Join(hosting.ValidateClass(c.name), c.err)
		}
	}
	return chosen, nil
}

// allOf returns all classes that the package defines, or those with one name.
func (p *pkg) allOf(defined []*class, name string) ([]*class, error) {
	if len(defined) == 0 {
		if name == "" && p.usesStock() {
			return nil, nil // package stock has their stubs
		}
		return nil, fmt.Errorf(
			"package %s never calls actor.Define%s: "+
				"name the Go type of the class with --type, "+
				"and the class with --class if its name differs",
			p.types.Name(), p.because(),
		)
	}
	var chosen []*class
	for _, c := range defined {
		switch {
		case name != "" && c.name != name:
			continue
		case c.name == "" && c.flow != nil:
			c.err = fmt.Errorf("%v: the name passed to flow.Define is not a constant%s: make it "+
				"one",
				p.position(c.pos), p.because())
		case c.name == "":
			c.err = fmt.Errorf(
				"%v: the name passed to actor.Define is not a constant%s: "+
					"make it one, or pass --type and --class",
				p.position(c.pos), p.because(),
			)
		case c.typ == nil && c.flow != nil:
			c.err = fmt.Errorf("%v: cannot determine the argument of flow %s%s", p.position(c.pos),
				c.name, p.because())
		case c.typ == nil:
			c.err = fmt.Errorf(
				"%v: cannot determine what the constructor of class %s returns%s",
				p.position(c.pos), c.name, p.because(),
			)
		}
		chosen = append(chosen, c)
	}
	if len(chosen) == 0 {
		return nil, fmt.Errorf(
			"package %s defines no class %s, only %s: "+
				"pass one of these, or the Go type with --type",
			p.types.Name(), name, names(defined),
		)
	}
	return chosen, nil
}

// usesStock reports whether the package takes classes from package stock.
func (p *pkg) usesStock() bool {
	for _, obj := range p.info.Uses {
		fn, ok := obj.(*types.Func)
		if !ok || fn.Pkg() == nil || fn.Pkg().Path() != actorPath+"/stock" {
			continue
		}
		for v := range fn.Signature().Results().Variables() {
			t := v.Type()
			if list, ok := t.(*types.Slice); ok {
				t = list.Elem()
			}
			if isNamed(t, actorPath, "Class") {
				return true
			}
		}
	}
	return false
}

// ofType returns the classes whose objects have a type of the package. If the package defines none,
// it makes one.
func (p *pkg) ofType(defined []*class, name, as string) ([]*class, error) {
	name = strings.TrimPrefix(name, "*")
	var chosen []*class
	for _, c := range defined {
		if c.flow != nil || typeName(c.typ) != name {
			continue
		}
		if c.name == "" && as != "" {
			c.name = as
		}
		if as == "" && c.name == "" {
			return nil, fmt.Errorf(
				"%v: the name passed to actor.Define is not a constant: "+
					"name the class with --class",
				p.position(c.pos),
			)
		}
		if as == "" || c.name == as {
			chosen = append(chosen, c)
		}
	}
	if len(chosen) > 0 {
		return chosen, nil
	}
	t, ok := p.types.Scope().Lookup(name).(*types.TypeName)
	if !ok {
		return nil, fmt.Errorf(
			"package %s has no type %s%s: want the Go type that the constructor of a class returns",
			p.types.Name(), name, p.because(),
		)
	}
	typ := t.Type()
	if n, ok := types.Unalias(typ).(*types.Named); ok && n.TypeParams().Len() > 0 {
		return nil, fmt.Errorf(
			"type %s is generic: make a class of it with actor.Define in this package, "+
				"with the type's arguments filled in",
			name,
		)
	}
	if !types.IsInterface(typ) {
		typ = types.NewPointer(typ)
	}
	if as == "" {
		as = name
	}
	return []*class{{name: as, typ: typ, pos: t.Pos()}}, nil
}

// typeName returns the name of a type or of its pointer's element, or "".
func typeName(t types.Type) string {
	if t == nil {
		return ""
	}
	if ptr, ok := types.Unalias(t).(*types.Pointer); ok {
		t = ptr.Elem()
	}
	switch t := t.(type) {
	case *types.Named:
		return t.Obj().Name()
	case *types.Alias:
		return t.Obj().Name()
	}
	return ""
}

// distinct sorts the classes by name and removes duplicates. Of several releases of a class, the
// newest stays.
func (p *pkg) distinct(classes []*class) []*class {
	slices.SortStableFunc(classes, func(a, b *class) int {
		return cmp.Or(strings.Compare(a.name, b.name), slices.Compare(b.release[:], a.release[:]))
	})
	var out []*class
	for _, c := range classes {
		if n := len(out); n == 0 || out[n-1].name != c.name || c.name == "" {
			out = append(out, c)
		} else if last := out[n-1]; last.release == c.release && last.err == nil {
			last.err = c.err
			if c.err == nil && !types.Identical(last.typ, c.typ) {
				last.err = fmt.Errorf(
					"class %s is defined twice, at %v and %v, with different types: "+
						"choose one with --type",
					c.name, p.position(last.pos), p.position(c.pos))
			}
		}
	}
	return out
}

func names(classes []*class) string {
	var all []string
	for _, c := range classes {
		if c.name != "" {
			all = append(all, c.name)
		}
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), ", ")
}

// defined returns the classes of all calls of actor.Define and flow.Define, in the order of the
// files.
func (p *pkg) defined() []*class {
	var classes []*class
	for _, f := range p.files {
		ast.Inspect(f, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok {
				if c := cmp.Or(p.define(call), p.defineFlow(call)); c != nil {
					classes = append(classes, c)
				}
			}
			return true
		})
	}
	return classes
}

// define returns the class of one call, or nil if it is not a call of actor.Define.
func (p *pkg) define(call *ast.CallExpr) *class {
	if p.actorFunc(call) != "Define" || len(call.Args) < 2 {
		return nil
	}
	c := &class{pos: call.Pos(), name: p.text(call.Args[0]), release: p.release(call.Args[2:])}
	if inst, ok := p.info.Instances[calledName(call.Fun)]; ok && inst.TypeArgs.Len() == 1 {
		c.typ = inst.TypeArgs.At(0)
	} else if sig, ok := p.info.Types[call.Args[1]].Type.(*types.Signature); ok &&
		sig.Results().Len() == 2 {
		c.typ = sig.Results().At(0).Type()
	}
	return c
}

// text returns the value of a constant string, or "".
func (p *pkg) text(e ast.Expr) string {
	if v := p.info.Types[e].Value; v != nil && v.Kind() == constant.String {
		return constant.StringVal(v)
	}
	return ""
}

// release returns the numbers of the options StateVersion and Version. No other option matters: an
// Internal method has a stub like any other, because objects call it.
func (p *pkg) release(options []ast.Expr) (numbers [2]int64) {
	for _, o := range options {
		call, ok := ast.Unparen(o).(*ast.CallExpr)
		if !ok || len(call.Args) == 0 {
			continue
		}
		i := slices.Index([]string{"StateVersion", "Version"}, p.actorFunc(call))
		if v := p.info.Types[call.Args[0]].Value; i >= 0 && v != nil && v.Kind() == constant.Int {
			numbers[i], _ = constant.Int64Val(v)
		}
	}
	return numbers
}

// actorFunc returns the name of the function of package actor that is called, or "".
func (p *pkg) actorFunc(call *ast.CallExpr) string {
	fn, ok := p.info.Uses[calledName(call.Fun)].(*types.Func)
	if !ok || fn.Pkg() == nil || fn.Pkg().Path() != actorPath {
		return ""
	}
	return fn.Name()
}

// calledName returns the last identifier of a function's name, without type arguments.
func calledName(e ast.Expr) *ast.Ident {
	switch e := e.(type) {
	case *ast.Ident:
		return e
	case *ast.SelectorExpr:
		return e.Sel
	case *ast.ParenExpr:
		return calledName(e.X)
	case *ast.IndexExpr:
		return calledName(e.X)
	case *ast.IndexListExpr:
		return calledName(e.X)
	}
	return nil
}
