// Command rewrite writes an overlay for `go test -overlay`, in which the module uses the mutexes of
// .ci/lockorder. It runs in the module's root, and is given a directory for overlay.json and the
// changed files.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	module = "github.com/ringfence/ringfence"
	target = ".ci/lockorder/mutex"
)

func main() {
	log.SetFlags(0)
	if err := write(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func write(out string) error {
	overlay := map[string]string{}
	replace := func(path string, src []byte) error {
		overlay[path] = filepath.Join(out, fmt.Sprint(len(overlay), ".go"))
		return os.WriteFile(overlay[path], src, 0o644)
	}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != "." && skipped(path):
			return filepath.SkipDir
		case d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		return rewrite(path, replace)
	})
	if err != nil {
		return err
	}
	table, err := order("node/docs/concurrency.md")
	if err != nil {
		return err
	}
	facts := fmt.Appendf(nil, "package lockorder\n\nvar order = %#v\n", table)
	if err := replace(filepath.Join(target, "order.go"), facts); err != nil {
		return err
	}
	b, err := json.Marshal(map[string]any{"Replace": overlay})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(out, "overlay.json"), b, 0o644)
}

// skipped: hidden folders, and modules of their own.
func skipped(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "go.mod"))
	return err == nil || strings.HasPrefix(filepath.Base(dir), ".")
}

// order reads the names of the locks from the table that the page marks for this check.
func order(page string) ([]string, error) {
	b, err := os.ReadFile(page)
	if err != nil {
		return nil, err
	}
	_, section, found := strings.Cut(string(b), "<!-- test: locks -->")
	if !found {
		return nil, fmt.Errorf("%s has no marker <!-- test: locks -->", page)
	}
	section, _, _ = strings.Cut(section, "<!-- end -->")
	var names []string
	for _, m := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(section,
		-1) {
		names = append(names, m[1])
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%s: the marked part has no table", page)
	}
	return names, nil
}

type edit struct {
	from, to int
	text     string
}

// rewrite changes the mutexes of a file, and none of its line numbers.
func rewrite(path string, replace func(path string, src []byte) error) error {
	src, err := os.ReadFile(path)
	if err != nil || !bytes.Contains(src, []byte("Mutex")) {
		return err
	}
	files := token.NewFileSet()
	f, err := parser.ParseFile(files, path, src, 0)
	if err != nil {
		return err
	}
	var edits []edit
	add := func(n ast.Node, text string) {
		edits = append(edits,
			edit{files.Position(n.Pos()).Offset, files.Position(n.End()).Offset, text})
	}
	left := 0 // other uses of the package sync
	var around []ast.Node
	ast.Inspect(f, func(n ast.Node) bool {
		if n == nil {
			around = around[:len(around)-1]
			return true
		}
		around = append(around, n)
		s, ok := n.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		if x, ok := s.X.(*ast.Ident); !ok || x.Name != "sync" {
			return true
		}
		if s.Sel.Name != "Mutex" && s.Sel.Name != "RWMutex" {
			left++
			return true
		}
		add(s, fmt.Sprintf("lockorder.%s[struct { _ int %q }]", s.Sel.Name,
			f.Name.Name+"."+nameOf(around)))
		return true
	})
	if len(edits) == 0 {
		return nil
	}
	for _, i := range f.Imports {
		if i.Path.Value == `"sync"` && left == 0 {
			add(i, `_ "sync"`)
		}
	}
	// After the package's name, this works with any form of the other imports.
	add(f.Name, fmt.Sprintf("%s; import lockorder %q", f.Name.Name, module+"/"+target))
	slices.SortFunc(edits, func(a, b edit) int { return b.from - a.from })
	for _, e := range edits {
		src = slices.Concat(src[:e.from], []byte(e.text), src[e.to:])
	}
	return replace(path, src)
}

// nameOf is the type and the field, or the variable, whose type is the last node.
func nameOf(around []ast.Node) string {
	var parts []string
	for _, n := range around {
		switch n := n.(type) {
		case *ast.TypeSpec:
			parts = append(parts, n.Name.Name)
		case *ast.FuncDecl:
			parts = append(parts, n.Name.Name)
		case *ast.ValueSpec:
			parts = append(parts, n.Names[0].Name)
		case *ast.Field:
			if len(n.Names) > 0 {
				parts = append(parts, n.Names[0].Name)
			}
		}
	}
	return strings.Join(parts, ".")
}
