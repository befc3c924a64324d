package gen

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strings"
)

// nameType returns the name of a generated type other than the reference. It gives way to the
// package's own names: a program may have had a MailSender before gen wrote one, and must compile
// after the next go generate.
func (p *pkg) nameType(c *class, suffix string) string {
	name := strings.TrimSuffix(c.stub(), "Ref") + suffix
	for p.taken[name] || p.taken["New"+name] {
		name += "_"
	}
	return name
}

// findTaken notes the names that the package has without its stubs. It also reads tests and the
// files of other builds, which are compiled with the same stubs.
func (p *pkg) findTaken() error {
	p.taken = map[string]bool{}
	for file := range p.types.Scope().Children() {
		for _, imported := range file.Names() {
			p.taken[imported] = true
		}
	}
	entries, err := os.ReadDir(p.dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), ".go") {
			continue
		}
		src, err := os.ReadFile(filepath.Join(p.dir, e.Name()))
		if err != nil || bytes.HasPrefix(src, []byte(Header)) {
			continue // what cannot be read, such as an editor's lock, is not compiled either
		}
		f, _ := parser.ParseFile(token.NewFileSet(), "", src, parser.PackageClauseOnly)
		if f != nil && f.Name.Name == p.types.Name() {
			for _, name := range declared(src) {
				p.taken[name] = true
			}
		}
	}
	return nil
}

// declared returns the top-level names of a source file, as far as it can be parsed. A method is
// named Type.Method.
func declared(src []byte) []string {
	f, _ := parser.ParseFile(token.NewFileSet(), "", src, parser.SkipObjectResolution)
	if f == nil {
		return nil
	}
	var names []string
	for _, d := range f.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			name := d.Name.Name
			if d.Recv.NumFields() > 0 {
				name = strings.TrimPrefix(types.ExprString(d.Recv.List[0].Type), "*") + "." + name
			}
			names = append(names, name)
		case *ast.GenDecl:
			for _, s := range d.Specs {
				switch s := s.(type) {
				case *ast.TypeSpec:
					names = append(names, s.Name.Name)
				case *ast.ValueSpec:
					for _, id := range s.Names {
						names = append(names, id.Name)
					}
				}
			}
		}
	}
	return names
}
