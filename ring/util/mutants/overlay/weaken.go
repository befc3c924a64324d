package main

import (
	"cmp"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strings"
)

const importMutants = `import "github.com/ringfence/ringfence/ring/util/mutants"`

// An overlay contains the files that a build reads instead of the repository's, or besides them.
type overlay struct {
	files map[string]string // by path from the top directory
	names []string          // of all mutants, as tests write them
}

// An edit replaces a part of a source.
type edit struct {
	from, to token.Pos
	text     string
}

// A variant is what one mutant changes in one function.
type variant struct {
	variable string // holds the mutant's switch
	edits    []edit
}

// addPackage adds the files that make a switch of each mutant of one package.
func (o *overlay) addPackage(fsys fs.FS, dir string, table []mutant) error {
	functions, err := readFunctions(fsys, dir)
	if err != nil {
		return err
	}

	var errs []error
	variants := make(map[function][]variant)
	for _, m := range table {
		if err := o.addMutant(dir, m, functions, variants); err != nil {
			errs = append(errs, fmt.Errorf("mutant %s.%s: %w; update its entry in %s",
				path.Base(dir), m.name, err, path.Join(dir, tablePath)))
		}
	}

	edits := make(map[*source][]edit)
	for f, all := range variants {
		edits[f.source] = append(edits[f.source], f.prologue(all))
	}
	for s, all := range edits {
		all = append(all, edit{s.syntax.Name.End(), s.syntax.Name.End(), "; " + importMutants})
		o.files[s.path] = s.apply(s.text, s.syntax.FileStart, s.syntax.FileEnd, all)
	}
	return errors.Join(errs...)
}

// addMutant adds a file with the mutant's switch and declarations to o, and its edits to variants.
func (o *overlay) addMutant(dir string, m mutant, functions map[string][]function,
	variants map[function][]variant) error {
	name, variable := path.Base(dir)+"."+m.name, "mutant"+m.name
	if slices.Contains(o.names, name) {
		return errors.New("the name is taken")
	}
	o.names = append(o.names, name)

	edits := make(map[function][]edit)
	for _, r := range m.replacements {
		if n := len(functions[r.function]); n != 1 {
			return fmt.Errorf("the package has %d functions %s, and must have one", n, r.function)
		}
		f := functions[r.function][0]
		from, to, err := f.find(r.text)
		if err != nil {
			return err
		}
		statement := f.statementAt(from)
		edits[f] = append(edits[f], edit{statement, statement, variable + ".Reach(); "},
			edit{from, to, strings.TrimSpace(r.weakened)})
	}

	for f, all := range edits {
		if overlap(all) {
			return fmt.Errorf("its replacements in %s overlap", f.Name)
		}
		if _, err := parser.ParseExpr(f.weakened(all)); err != nil {
			return fmt.Errorf("the weakened %s is not valid Go: %w", f.Name, err)
		}
		variants[f] = append(variants[f], variant{variable, all})
	}

	o.files[path.Join(dir, variable+".go")] = fmt.Sprintf(
		"package %s\n%s\n%s\nvar %s = mutants.Declare(%q)\n",
		path.Base(dir), importMutants, m.declarations, variable, name)
	return nil
}

// prologue returns the edit that makes f run a weakened copy of its body while a switch is on.
// Copying the whole body lets a replacement be any text, and needs no knowledge of types.
func (f function) prologue(variants []variant) edit {
	call := "%s(); return"
	if f.Type.Results != nil {
		call = "return %s()"
	}

	var variables, cases []string
	for _, v := range variants {
		variables = append(variables, v.variable)
		cases = append(cases, "case "+v.variable+": "+fmt.Sprintf(call, f.weakened(v.edits)))
	}

	at := f.Body.Lbrace + 1
	return edit{at, at, fmt.Sprintf("switch mutants.Which(%s) {\n%s\n}; %s",
		strings.Join(variables, ", "), strings.Join(cases, "\n"), f.source.lineDirective(at))}
}

// weakened returns a function literal with the results and the edited body of f.
func (f function) weakened(edits []edit) string {
	s := f.source
	return "func()" + s.lineDirective(f.Type.Params.End()) +
		s.apply(s.code, f.Type.Params.End(), f.End(), edits)
}

// lineDirective keeps the positions in stack traces and compiler errors those of the source.
func (s *source) lineDirective(p token.Pos) string {
	at := s.file.Position(p)
	return fmt.Sprintf("/*line :%d:%d*/", at.Line, at.Column)
}

// apply returns a part of the source's text or code, with edits that do not overlap.
func (s *source) apply(text string, from, to token.Pos, edits []edit) string {
	var b strings.Builder
	for _, e := range inOrder(edits) {
		b.WriteString(text[s.offset(from):s.offset(e.from)] + e.text)
		from = e.to
	}
	return b.String() + text[s.offset(from):s.offset(to)]
}

func overlap(edits []edit) bool {
	var end token.Pos
	for _, e := range inOrder(edits) {
		if e.from < end {
			return true
		}
		end = e.to
	}
	return false
}

func inOrder(edits []edit) []edit {
	return slices.SortedStableFunc(slices.Values(edits), func(a, b edit) int {
		return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to))
	})
}
