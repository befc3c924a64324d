// Ifinit reports each if and switch whose init statement does not set what it tests:
//
//	if mu.Unlock(); x == nil {
//
// A reader takes that place for a part of the condition, and so misses the effect. The arguments
// are Go files. The analysis needs no types, so one run covers all platforms and build tags.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
)

func main() {
	code := 0
	for _, name := range os.Args[1:] {
		found, err := analyze(name, nil)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
		for _, at := range found {
			fmt.Printf("%s: the condition does not test this statement; give it its own line\n", at)
			code = 1
		}
	}
	os.Exit(code)
}

// analyze returns the positions of a file's unrelated init statements. If src is nil, it reads the
// file.
func analyze(name string, src any) ([]token.Position, error) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, name, src, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	var found []token.Position
	for n := range ast.Preorder(file) {
		if init := unrelatedInit(n); init != nil {
			found = append(found, fset.Position(init.Pos()))
		}
	}
	return found, nil
}
