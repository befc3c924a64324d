package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// A source is a Go file of the product.
type source struct {
	path   string
	text   string
	code   string // text with spaces instead of its comments
	syntax *ast.File
	file   *token.File
}

// A function is a declaration with a body.
type function struct {
	*ast.FuncDecl
	source *source
}

// readFunctions returns the functions of a package, except those of its tests. A name has several
// if it is declared for several platforms.
func readFunctions(fsys fs.FS, dir string) (map[string][]function, error) {
	paths, err := fs.Glob(fsys, path.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}

	functions := make(map[string][]function)
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		s, err := readSource(fsys, path)
		if err != nil {
			return nil, err
		}
		for _, decl := range s.syntax.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Body != nil {
				functions[nameOf(f)] = append(functions[nameOf(f)], function{f, s})
			}
		}
	}
	return functions, nil
}

func readSource(fsys fs.FS, path string) (*source, error) {
	text, err := fs.ReadFile(fsys, path)
	if err != nil {
		return nil, err
	}
	files := token.NewFileSet()
	syntax, err := parser.ParseFile(files, path, text, parser.ParseComments)
	if err != nil {
		return nil, err
	}

	s := &source{path: path, text: string(text), syntax: syntax, file: files.File(syntax.Pos())}
	for _, comment := range syntax.Comments {
		for i := s.offset(comment.Pos()); i < s.offset(comment.End()); i++ {
			if text[i] != '\n' {
				text[i] = ' '
			}
		}
	}
	s.code = string(text)
	return s, nil
}

func (s *source) offset(p token.Pos) int { return s.file.Offset(p) }

func nameOf(f *ast.FuncDecl) string {
	if f.Recv != nil {
		for n := range ast.Preorder(f.Recv.List[0].Type) {
			if receiver, ok := n.(*ast.Ident); ok {
				return receiver.Name + "." + f.Name.Name
			}
		}
	}
	return f.Name.Name
}

// find returns where a text occurs in the function's body.
func (f function) find(text string) (from, to token.Pos, err error) {
	words := strings.Fields(text)
	pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.Join(words, " ")), " ", `\s+`)
	first := f.Body.Lbrace + 1
	body := f.source.code[f.source.offset(first):f.source.offset(f.Body.Rbrace)]

	found := regexp.MustCompile(pattern).FindAllStringIndex(body, -1)
	if len(found) != 1 {
		return 0, 0, fmt.Errorf("%q occurs %d times in %s of %s, and must occur once",
			strings.Join(words, " "), len(found), nameOf(f.FuncDecl), f.source.path)
	}
	return first + token.Pos(found[0][0]), first + token.Pos(found[0][1]), nil
}

// statementAt returns the start of the innermost statement around p that can have another before
// it. For a text in the condition of a case or of an "else if", that is the whole switch or if.
func (f function) statementAt(p token.Pos) token.Pos {
	start := f.Body.Lbrace + 1
	for n := range ast.Preorder(f.Body) {
		var list []ast.Stmt
		switch n := n.(type) {
		case *ast.BlockStmt:
			list = n.List
		case *ast.CaseClause:
			list = n.Body
		case *ast.CommClause:
			list = n.Body
		}

		for _, s := range list {
			_, isCase := s.(*ast.CaseClause)
			_, isComm := s.(*ast.CommClause)
			if !isCase && !isComm && s.Pos() <= p && p < s.End() {
				start = s.Pos()
			}
		}
	}
	return start
}
