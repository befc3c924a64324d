package main

import (
	"go/types"
	"strings"
)

// reachable returns the types of the module, by full name, that a user of the promised packages
// meets: in signatures, exported fields and methods, and in those of the types found there.
func reachable(all map[string]*types.Package, promised func(path string) bool) map[string]bool {
	r := reach{names: map[string]bool{}, seen: map[types.Type]bool{}}
	for path, p := range all {
		if !promised(path) {
			continue
		}
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				r.visit(o.Type())
			}
		}
	}
	return r.names
}

type reach struct {
	names map[string]bool
	seen  map[types.Type]bool
}

func (r *reach) visit(t types.Type) {
	t = types.Unalias(t)
	if t == nil || r.seen[t] {
		return
	}
	r.seen[t] = true
	switch t := t.(type) {
	case *types.Named:
		r.named(t)
	case interface{ Elem() types.Type }: // pointers, slices, arrays, channels, maps
		r.visit(t.Elem())
		if m, ok := t.(*types.Map); ok {
			r.visit(m.Key())
		}
	case *types.Signature:
		for _, vars := range []*types.Tuple{t.Params(), t.Results()} {
			for v := range vars.Variables() {
				r.visit(v.Type())
			}
		}
	case *types.Struct:
		for f := range t.Fields() {
			if f.Exported() {
				r.visit(f.Type())
			}
		}
	case *types.Interface:
		for m := range t.Methods() {
			r.visit(m.Type())
		}
	}
}

func (r *reach) named(t *types.Named) {
	for a := range t.TypeArgs().Types() {
		r.visit(a)
	}
	t = t.Origin()
	pkg := t.Obj().Pkg()
	if pkg == nil || !strings.HasPrefix(pkg.Path(), module) {
		return
	}
	r.names[pkg.Path()+"."+t.Obj().Name()] = true
	r.visit(t.Underlying())
	for m := range t.Methods() {
		if m.Exported() {
			r.visit(m.Type())
		}
	}
}
