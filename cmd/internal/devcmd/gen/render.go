package gen

import (
	"cmp"
	"fmt"
	"go/format"
	"go/scanner"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
)

// writer writes the source of one file.
type writer struct {
	pkg     *pkg
	imports map[string]string // name in the file, by import path
	body    strings.Builder
	copies  []*types.TypeName // see noteTypes
}

// render returns the source of a file with the stubs of the classes.
func (p *pkg) render(classes []*class) ([]byte, error) {
	w := &writer{pkg: p, imports: map[string]string{}}
	w.load(actorPath, "actor")
	for _, c := range classes {
		w.class(c)
	}
	if p.apart != "" {
		if err := w.writeCopies(); err != nil {
			return nil, err
		}
	}
	src := Header + "\n\npackage " + cmp.Or(p.apart, p.types.Name()) + "\n\n" + w.importDecl() +
		w.body.String()
	out, err := format.Source([]byte(src))
	if err != nil {
		return nil, fmt.Errorf(
			"the stub for package %s is not valid Go; this is a bug in ringfence gen: %w",
			p.types.Name(), err,
		)
	}
	return out, nil
}

// load returns the name of an imported package in the file: its own, unless that is taken.
func (w *writer) load(importPath, name string) string {
	if n, ok := w.imports[importPath]; ok {
		return n
	}
	taken := slices.Collect(maps.Values(w.imports))
	n := name
	for i := 2; w.pkg.isDeclared(n) || slices.Contains(taken, n); i++ {
		n = fmt.Sprintf("%s%d", name, i)
	}
	w.imports[importPath] = n
	return n
}

func (p *pkg) isDeclared(name string) bool {
	return p.types.Scope().Lookup(name) != nil || p.apart != "" && p.taken[name]
}

// importDecl lists the standard library first, as goimports does.
func (w *writer) importDecl() string {
	var std, others strings.Builder
	for _, p := range slices.Sorted(maps.Keys(w.imports)) {
		to, alias := &others, ""
		if head, _, _ := strings.Cut(p, "/"); !strings.Contains(head, ".") {
			to = &std
		}
		if n := w.imports[p]; n != path.Base(p) {
			alias = n + " "
		}
		fmt.Fprintf(to, "\t%s%q\n", alias, p)
	}
	return "import (\n" + std.String() + "\n" + others.String() + ")\n"
}

// typ returns a type as it is written in the file.
func (w *writer) typ(t types.Type) string {
	w.noteTypes(t)
	return types.TypeString(t, func(p *types.Package) string {
		if p == w.pkg.types {
			return ""
		}
		return w.load(p.Path(), p.Name())
	})
}

func (w *writer) class(c *class) {
	actor, stub := w.imports[actorPath], c.stub()
	fmt.Fprintf(&w.body, `
// %[1]s is a reference to an object of class %[2]s, with the methods of the class.
type %[1]s struct{ %[3]s.Ref }

// New%[1]s returns a reference to the object %[2]s/key, without I/O. from is a *client.Client, or
// the *actor.State of the calling object.
func New%[1]s(from %[3]s.Objects, key string) %[1]s {
	return %[1]s{from.Object(%[2]q, key)}
}
`, stub, c.name, actor)
	for _, m := range c.methods {
		// A program may have given a flow's reference a TryStart before flows had one.
		if c.flow == nil || !w.pkg.taken[stub+"."+m.name] {
			w.method(stub, m)
		}
	}
	w.writeAwait(c)
	w.writeSenders(c)
}

func (w *writer) method(stub string, m method) {
	actor, context := w.imports[actorPath], w.load("context", "context")
	arg, result := "", ""
	if m.arg != nil {
		arg = w.typ(m.arg)
	}
	if m.result != nil {
		result = w.typ(m.result)
	}
	taken := identifiers(actor, context, arg, result, "any nil")
	ctx, opts := unused("ctx", taken), unused("opts", taken)
	params, value := fmt.Sprintf("%s %s.Context", ctx, context), "nil"
	if m.arg != nil {
		value = unused(m.nameArgument(), taken)
		params += fmt.Sprintf(", %s %s", value, arg)
	}
	params += fmt.Sprintf(", %s ...%s.CallOption", opts, actor)
	r := "r"
	if taken[r] {
		r = unused("ref", taken)
	}
	call := fmt.Sprintf("%s, %s.Ref, %q, %s, %s...", ctx, r, m.name, value, opts)

	comment(&w.body, m.doc, m.name+" calls the method "+m.name+" and waits for its reply.")
	if m.result != nil {
		fmt.Fprintf(
			&w.body, "func (%s %s) %s(%s) (%s, error) {\n\treturn %s.Call[%s](%s)\n}\n", r, stub,
			m.name, params, result, actor, result, call,
		)
	} else {
		fmt.Fprintf(&w.body,
			"func (%s %s) %s(%s) error {\n\treturn %s.Ref.Call(%s, %q, %s, nil, %s...)\n}\n", r,
			stub, m.name, params, r, ctx, m.name, value, opts)
	}
	if m.result != nil {
		fmt.Fprintf(
			&w.body,
			"\n// Start%[1]s starts %[1]s and does not wait. Wait on the result returns the reply.\n",
			m.name,
		)
		fmt.Fprintf(
			&w.body, "func (%s %s) Start%s(%s) %s.PendingOf[%s] {\n\treturn %s.Start[%s](%s)\n}\n",
			r, stub, m.name, params, actor, result, actor, result, call,
		)
	} else {
		fmt.Fprintf(&w.body,
			"\n// Start%[1]s starts %[1]s and does not wait. Wait(ctx, nil) on the result does.\n",
			m.name)
		fmt.Fprintf(&w.body,
			"func (%s %s) Start%s(%s) *%s.Pending {\n\treturn %s.Ref.Start(%s, %q, %s, %s...)\n}\n",
			r, stub, m.name, params, actor, r, ctx, m.name, value, opts)
	}
}

// comment writes a text as a comment, after an empty line.
func comment(b *strings.Builder, text, otherwise string) {
	if text = strings.TrimRight(text, "\n"); text == "" {
		text = otherwise
	}
	b.WriteByte('\n')
	for line := range strings.SplitSeq(text, "\n") {
		if strings.HasPrefix(line, "\t") { // code within the comment
			b.WriteString("//" + line + "\n")
			continue
		}
		b.WriteString(strings.TrimRight("// "+line, " ") + "\n")
	}
}

// identifiers returns the identifiers in pieces of source.
func identifiers(pieces ...string) map[string]bool {
	found := map[string]bool{}
	for _, src := range pieces {
		var s scanner.Scanner
		file := token.NewFileSet().AddFile("", -1, len(src))
		s.Init(file, []byte(src), nil, 0)
		for {
			_, tok, lit := s.Scan()
			if tok == token.EOF {
				break
			}
			if tok == token.IDENT {
				found[lit] = true
			}
		}
	}
	return found
}

// unused returns name, or a similar one that is not taken, and marks it as taken.
func unused(name string, taken map[string]bool) string {
	for taken[name] {
		name += "_"
	}
	taken[name] = true
	return name
}
