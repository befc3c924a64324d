package gen

import (
	"errors"
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Stubs in a package of their own must not import that of the classes, or callers would link all
// that it does. So their file has copies of that package's types, which are encoded alike.

// moveTo makes dir the place of the stubs. Names that they declare or import must be free there.
func (p *pkg) moveTo(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("cannot make the package of the stubs: %w", err)
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return err
	}
	whole, err := filepath.Abs(dir)
	if err != nil {
		return err
	}

	p.apart = strings.ToLower(strings.NewReplacer("-", "", ".", "").Replace(filepath.Base(whole)))
	p.dir, p.stubs, p.taken = dir, map[string][]string{}, map[string]bool{}
	for _, file := range files {
		src, _ := os.ReadFile(file) // what cannot be read is not compiled either
		f, err := parser.ParseFile(token.NewFileSet(), "", src, parser.PackageClauseOnly)
		switch {
		case err != nil || strings.HasSuffix(f.Name.Name, "_test"):
		case strings.HasPrefix(string(src), Header):
			p.stubs[filepath.Base(file)] = declared(src)
		default:
			p.apart = f.Name.Name
			for _, name := range declared(src) {
				p.taken[name] = true
			}
		}
	}
	if !token.IsIdentifier(p.apart) {
		return fmt.Errorf("cannot name a package after the folder %s; put a Go file there first", dir)
	}
	return nil
}

// noteTypes adds the types of the classes' package that t names to those that the file must copy.
func (w *writer) noteTypes(t types.Type) {
	switch t := t.(type) {
	case interface {
		Obj() *types.TypeName
		TypeArgs() *types.TypeList
	}:
		if t.Obj().Pkg() == w.pkg.types && !slices.Contains(w.copies, t.Obj()) {
			w.copies = append(w.copies, t.Obj())
		}
		for arg := range t.TypeArgs().Types() {
			w.noteTypes(arg)
		}
	case *types.Map:
		w.noteTypes(t.Key())
		w.noteTypes(t.Elem())
	case interface{ Elem() types.Type }:
		w.noteTypes(t.Elem())
	case *types.Struct:
		for f := range t.Fields() {
			w.noteTypes(f.Type())
		}
	case *types.Interface:
		for embedded := range t.EmbeddedTypes() {
			w.noteTypes(embedded)
		}
		for m := range t.ExplicitMethods() {
			w.noteTypes(m.Type())
		}
	case *types.Signature:
		for v := range t.Params().Variables() {
			w.noteTypes(v.Type())
		}
		for v := range t.Results().Variables() {
			w.noteTypes(v.Type())
		}
	case *types.Union:
		for term := range t.Terms() {
			w.noteTypes(term.Type())
		}
	}
}

// writeCopies declares the types that the stubs name, and those that these name.
func (w *writer) writeCopies() error {
	var errs []error
	for i := 0; i < len(w.copies); i++ { // the list grows
		obj := w.copies[i]
		if method := findOwnEncoding(obj); method != "" {
			errs = append(errs, fmt.Errorf("%v: cannot copy the type %s into package %s: it has the "+
				"method %s; move it to a package that callers can import", w.pkg.position(obj.Pos()),
				obj.Name(), w.pkg.apart, method))
		}
		w.writeCopy(obj)
		w.writeConstants(obj)
	}
	return errors.Join(errs...)
}

// findOwnEncoding returns a method without which a copy would be encoded otherwise, or "".
func findOwnEncoding(obj *types.TypeName) string {
	named, ok := obj.Type().(*types.Named)
	if !ok {
		return ""
	}

	for m := range named.Methods() {
		if slices.Contains(encodingMethods, m.Name()) {
			return m.Name()
		}
	}
	return ""
}

var encodingMethods = strings.Fields(`MarshalBinary MarshalText MarshalJSON MarshalMsgpack
	EncodeMsgpack UnmarshalBinary UnmarshalText UnmarshalJSON UnmarshalMsgpack DecodeMsgpack
	ProtoReflect`)

func (w *writer) writeCopy(obj *types.TypeName) {
	spec, doc := w.pkg.findTypeSpec(obj)
	comment(&w.body, doc, obj.Name()+" is a copy of the type in package "+w.pkg.types.Name()+".")
	w.body.WriteString("type " + obj.Name())

	if spec.TypeParams != nil {
		var params []string
		for _, field := range spec.TypeParams.List {
			for _, name := range field.Names {
				params = append(params, name.Name+" "+w.typ(w.pkg.info.Types[field.Type].Type))
			}
		}
		w.body.WriteString("[" + strings.Join(params, ", ") + "]")
	}
	if obj.IsAlias() {
		w.body.WriteString(" =")
	}

	t := w.pkg.info.Types[spec.Type].Type
	if literal, ok := spec.Type.(*ast.StructType); ok {
		w.writeStruct(literal, t.(*types.Struct))
	} else {
		w.body.WriteString(" " + w.typ(t) + "\n")
	}
}

// writeStruct leaves out the fields that are not exported. They are not sent, and may have the
// types of a database.
func (w *writer) writeStruct(literal *ast.StructType, s *types.Struct) {
	var sources []*ast.Field
	for _, field := range literal.Fields.List {
		sources = append(sources, slices.Repeat([]*ast.Field{field}, max(len(field.Names), 1))...)
	}

	w.body.WriteString(" struct {")
	for i := range s.NumFields() {
		f, tag := s.Field(i), s.Tag(i)
		if !f.Exported() && !f.Embedded() && f.Name() != "_msgpack" {
			continue
		}

		if doc := sources[i].Doc.Text() + sources[i].Comment.Text(); doc != "" {
			comment(&w.body, doc, "")
		} else {
			w.body.WriteString("\n")
		}
		if !f.Embedded() {
			w.body.WriteString(f.Name() + " ")
		}
		w.body.WriteString(w.typ(f.Type()))
		if tag != "" && strconv.CanBackquote(tag) {
			w.body.WriteString(" `" + tag + "`")
		} else if tag != "" {
			w.body.WriteString(" " + strconv.Quote(tag))
		}
	}
	w.body.WriteString("\n}\n")
}

// writeConstants declares the exported constants of a type, such as the members of an enumeration.
func (w *writer) writeConstants(obj *types.TypeName) {
	var all []*types.Const
	for _, name := range w.pkg.types.Scope().Names() {
		c, ok := w.pkg.types.Scope().Lookup(name).(*types.Const)
		if ok && c.Exported() && c.Type() == obj.Type() {
			all = append(all, c)
		}
	}
	if len(all) == 0 {
		return
	}
	slices.SortFunc(all, func(a, b *types.Const) int { return int(a.Pos() - b.Pos()) })

	fmt.Fprintf(&w.body, "\n// The values of %s.\nconst (\n", obj.Name())
	for _, c := range all {
		value := c.Val().ExactString()
		if c.Val().Kind() == constant.Float { // that would be a fraction of integers
			f, _ := constant.Float64Val(c.Val())
			value = strconv.FormatFloat(f, 'g', -1, 64)
		}
		fmt.Fprintf(&w.body, "%s %s = %s\n", c.Name(), obj.Name(), value)
	}
	w.body.WriteString(")\n")
}

// findTypeSpec returns the declaration of a type of the package, and its comment.
func (p *pkg) findTypeSpec(obj *types.TypeName) (_ *ast.TypeSpec, doc string) {
	for _, f := range p.files {
		for n := range ast.Preorder(f) {
			switch n := n.(type) {
			case *ast.GenDecl:
				doc = ""
				if len(n.Specs) == 1 {
					doc = n.Doc.Text()
				}
			case *ast.TypeSpec:
				if n.Name.Pos() == obj.Pos() {
					return n, doc + n.Doc.Text()
				}
			}
		}
	}
	panic("gen: a type of the package has no declaration")
}

// checkNamesApart is checkNames for stubs in a package of their own.
func (p *pkg) checkNamesApart(f *file) error {
	names := declared(f.source)
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			return fmt.Errorf("cannot write %s: a stub and a type of package %s are both named %s; "+
				"rename the type", f.name, p.types.Name(), name)
		}
		isTaken := p.taken[name]
		for stub, others := range p.stubs {
			isTaken = isTaken || stub != filepath.Base(f.name) && slices.Contains(others, name)
		}
		if isTaken {
			return fmt.Errorf("cannot write %s: another file of its package declares %s; rename or "+
				"remove that, or choose another folder", f.name, name)
		}
	}
	return nil
}
