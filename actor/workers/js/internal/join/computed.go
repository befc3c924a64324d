package join

import (
	"bytes"
	"regexp"

	"github.com/evanw/esbuild/pkg/api"
)

// importStandIn replaces the keyword of a computed import(). It has the same length, so columns
// stay right.
const importStandIn = "$imp0_"

var (
	// mayComputeImport also matches in strings and comments. It spares most code a second parse.
	mayComputeImport = regexp.MustCompile(
		`import\s*(/[*/]|\(\s*([^"'\s]|"[^"]*"\s*[^)\s]|'[^']*'\s*[^)\s]))`)
	lineBreak = regexp.MustCompile("\r\n|[\r\n\u2028\u2029]")
)

// replaceComputedImports returns a copy of code in which each import() of a computed name calls
// importStandIn, or nil if there is none. Only a parser can tell such a call from text, and the
// bundler's reports each as a warning.
func replaceComputedImports(code []byte) (replaced []byte) {
	if !mayComputeImport.Match(code) {
		return nil
	}

	const id = "unsupported-dynamic-import"
	r := api.Transform(string(code), api.TransformOptions{
		LogOverride: map[string]api.LogLevel{id: api.LogLevelWarning}})
	breaks := lineBreak.FindAllIndex(code, -1)
	for _, w := range r.Warnings {
		if w.ID != id || w.Location == nil || w.Location.Line > len(breaks)+1 {
			continue
		}
		at := w.Location.Column
		if w.Location.Line > 1 {
			at += breaks[w.Location.Line-2][1]
		}
		if at < len(code) && bytes.HasPrefix(code[at:], []byte("import")) {
			if replaced == nil {
				replaced = bytes.Clone(code)
			}
			copy(replaced[at:], importStandIn)
		}
	}
	return replaced
}
