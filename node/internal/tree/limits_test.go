package tree

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	limitsPage     = "cmd/docs/limits.md"
	thresholdsPage = "cmd/docs/thresholds.md"

	// maxLimitRows keeps limitsPage short enough to read before designing an application.
	maxLimitRows = 100
)

var (
	limitCell   = regexp.MustCompile(`(?m)^\|[^|\n]*\|([^|<\n]*)(?:<!--(.*?)-->)?`)
	limitNumber = regexp.MustCompile(`(\d[\d,]*(?:\.\d+)?)(?: ([KMG]iB|ms|s|minute|hour)s?\b)?`)

	// units has those of the pages, and the constants of package time.
	units = map[string]time.Duration{"": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30,
		"ms": time.Millisecond, "s": time.Second, "minute": time.Minute, "hour": time.Hour,
		"Millisecond": time.Millisecond, "Second": time.Second, "Minute": time.Minute,
		"Hour": time.Hour}
)

// TestLimits: each number in the second column of the two pages' tables equals the constant that
// the cell's comment names, as FOLDER.NAME or FOLDER.NAME*UNIT. Each limit that package actor
// exports has a row, and the page of limits stays short.
func TestLimits(t *testing.T) {
	pages, _ := readPages(t)
	src := &constants{t: t, folders: map[string]map[string][]definition{}}
	named := map[string]bool{}
	for _, page := range []string{limitsPage, thresholdsPage} {
		if countRows(pages[page]) == 0 {
			t.Fatalf("%s has no table", page)
		}
		for _, ref := range checkNumbers(t, src, page, pages[page]) {
			named[ref] = true
		}
	}

	for name := range src.folder("actor") {
		limit := strings.HasPrefix(name, "Max") ||
			strings.HasPrefix(name, "Idempotent") && name != "IdempotentHours" // that is deprecated
		if limit && !named["actor."+name] {
			t.Errorf("neither %s nor %s has a row for actor.%s", limitsPage, thresholdsPage, name)
		}
	}

	if rows := countRows(pages[limitsPage]); rows > maxLimitRows {
		t.Errorf("%s has %d rows, want at most %d; move those that few programs meet to %s",
			limitsPage, rows, maxLimitRows, thresholdsPage)
	}
}

// countRows returns the number of rows in a page's tables, without their headers.
func countRows(text string) int {
	const headerLines = 2
	return strings.Count(text, "\n|") - headerLines*strings.Count(text, "\n|---")
}

// checkNumbers compares a page's numbers with their constants, and returns the constants' names.
func checkNumbers(t *testing.T, src *constants, page, text string) []string {
	t.Helper()
	var refs []string
	for _, cell := range limitCell.FindAllStringSubmatch(text, -1) {
		numbers, names := limitNumber.FindAllStringSubmatch(cell[1], -1), strings.Fields(cell[2])
		if len(numbers) != len(names) {
			t.Errorf("%s: %s: %d numbers, and %d constants", page, cell[0], len(numbers), len(names))
			continue
		}

		for i, n := range numbers {
			ref, unit, _ := strings.Cut(names[i], "*")
			refs = append(refs, ref)
			folder, name, _ := strings.Cut(ref, ".")
			v, err := src.value(folder, name)
			if err != nil {
				t.Errorf("%s names %s: %v", page, ref, err)
				continue
			}

			actual, _ := constant.Float64Val(v)
			documented, _ := strconv.ParseFloat(strings.ReplaceAll(n[1], ",", ""), 64)
			if documented*float64(units[n[2]]) != actual*float64(units[unit]) {
				t.Errorf("%s says %s, but %s is %v", page, n[0], ref, v)
			}
		}
	}
	return refs
}

// constants evaluates numbers in the module's source, so that unexported ones count too.
type constants struct {
	t       *testing.T
	folders map[string]map[string][]definition
}

type definition struct {
	expr ast.Expr
	file *ast.File
}

// folder returns what a package defines, by name: constants, the fields of a variable's literal as
// VARIABLE.FIELD, and the defaults of options, which are written as `&options.Name, value`.
func (c *constants) folder(dir string) map[string][]definition {
	if defs, ok := c.folders[dir]; ok {
		return defs
	}
	defs := map[string][]definition{}
	c.folders[dir] = defs
	files, _ := filepath.Glob(filepath.Join(root(c.t), dir, "*.go")) // the pattern is valid
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			c.t.Fatal(err)
		}
		add := func(name string, e ast.Expr) { defs[name] = append(defs[name], definition{e, file}) }
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ValueSpec:
				for i, v := range n.Values {
					add(n.Names[i].Name, v)
					addFields(n.Names[i].Name, v, add)
				}
			case *ast.CallExpr:
				addDefault(n.Args, add)
			case *ast.CompositeLit:
				addDefault(n.Elts, add)
			}
			return true
		})
	}
	return defs
}

func addFields(variable string, value ast.Expr, add func(string, ast.Expr)) {
	if literal, ok := value.(*ast.CompositeLit); ok {
		for _, e := range literal.Elts {
			if field, ok := e.(*ast.KeyValueExpr); ok {
				add(fmt.Sprint(variable, ".", field.Key), field.Value)
			}
		}
	}
}

func addDefault(list []ast.Expr, add func(string, ast.Expr)) {
	if len(list) < 2 {
		return
	}
	if pointer, ok := list[len(list)-2].(*ast.UnaryExpr); ok && pointer.Op == token.AND {
		if field, ok := pointer.X.(*ast.SelectorExpr); ok {
			add(field.Sel.Name, list[len(list)-1])
		}
	}
}

func (c *constants) value(dir, name string) (constant.Value, error) {
	defs := c.folder(dir)[name]
	if len(defs) != 1 {
		return nil, fmt.Errorf("%s has %d definitions of %s; if it has moved or has a new name, "+
			"correct the page's comment", dir, len(defs), name)
	}
	return c.eval(dir, defs[0].file, defs[0].expr)
}

func (c *constants) eval(dir string, file *ast.File, e ast.Expr) (constant.Value, error) {
	switch e := ast.Unparen(e).(type) {
	case *ast.BasicLit:
		return constant.MakeFromLiteral(e.Value, e.Kind, 0), nil
	case *ast.Ident:
		return c.value(dir, e.Name)
	case *ast.SelectorExpr:
		pkg := fmt.Sprint(e.X)
		if pkg == "time" {
			return constant.MakeInt64(int64(units[e.Sel.Name])), nil
		}
		for _, spec := range file.Imports {
			if p := strings.Trim(spec.Path.Value, `"`); path.Base(p) == pkg {
				return c.value(strings.TrimPrefix(p, module+"/"), e.Sel.Name)
			}
		}
	case *ast.BinaryExpr:
		x, err := c.eval(dir, file, e.X)
		if err != nil {
			return nil, err
		}
		y, err := c.eval(dir, file, e.Y)
		if err != nil {
			return nil, err
		}
		if e.Op == token.SHL {
			bits, _ := constant.Uint64Val(y)
			return constant.Shift(x, e.Op, uint(bits)), nil
		}
		return constant.BinaryOp(x, e.Op, y), nil
	}
	return nil, fmt.Errorf("cannot evaluate a %T in %s", e, dir)
}
