package wrangler

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"
)

// listWasmImports returns the imports of WebAssembly that resolveOwn has replaced with a module
// that throws. Those of packages count too: such a bundle loads, and may then fail in each request.
func (b *bundler) listWasmImports(out *output) (uses []Use) {
	for _, key := range slices.Sorted(maps.Keys(out.meta.Inputs)) {
		name := b.loadedAs(key)
		for _, i := range out.meta.Inputs[key].Imports {
			if i.Path != shimPrefix+"refused/WebAssembly" {
				continue
			}
			use := Use{b.shown(name) + locate(b.inputs[name].Content, i.Original),
				fmt.Sprintf("WebAssembly (%s)", i.Original)}
			if !slices.Contains(uses, use) {
				uses = append(uses, use)
			}
		}
	}
	return uses
}

// locate returns :LINE:COLUMN of the first string literal with a text, or "".
func locate(code []byte, text string) string {
	for _, mark := range []string{`"`, "'", "`"} {
		if before, _, ok := bytes.Cut(code, []byte(mark+text+mark)); ok {
			line := before[bytes.LastIndexByte(before, '\n')+1:]
			return fmt.Sprintf(":%d:%d", bytes.Count(before, []byte("\n"))+1,
				utf8.RuneCount(line)+1)
		}
	}
	return ""
}
