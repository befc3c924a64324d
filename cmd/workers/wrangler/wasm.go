package wrangler

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/node/deploy"
)

// In a bundle for V8, a file of WebAssembly becomes a module that imports a key of Upload.Wasm, and
// exports that again. A bundle for QuickJS refuses a static import, and a dynamic one throws.
const wasmPrefix = "wasm:"

var errNeedsV8 = errors.New("WebAssembly is not supported by Ringfence on QuickJS; use --engine v8")

// nameWasm returns a module's key in Upload.Wasm. The key follows the content, so the code of a
// version changes with each of its modules.
func nameWasm(content []byte) string {
	hash := sha256.Sum256(content)
	return fmt.Sprintf("%s%x.wasm", wasmPrefix, hash[:16])
}

// collectWasm returns the modules that the bundled code imports, or nil.
func collectWasm(inputs map[string]deploy.Input, code []byte) (all map[string][]byte) {
	for _, in := range inputs {
		if in.Loader != "wasm" {
			continue
		}
		if name := nameWasm(in.Content); bytes.Contains(code, []byte(quote(name))) {
			if all == nil {
				all = map[string][]byte{}
			}
			all[name] = in.Content
		}
	}
	return all
}

// isBareWasm reports whether an import of WebAssembly has a path that begins with a name.
func isBareWasm(path string) bool {
	return strings.HasSuffix(strings.TrimSuffix(path, "?module"), ".wasm") &&
		path[0] != '.' && path[0] != '/'
}

// findBareWasm returns the file for an import such as "package/dist/a.wasm", or "". Wrangler finds
// that file even if the key exports of the package hides it, and also looks beside the importer.
func (b *bundler) findBareWasm(a api.OnResolveArgs) string {
	if !b.c.Wasm || !isBareWasm(a.Path) {
		return ""
	}
	path := strings.TrimSuffix(a.Path, "?module")
	file, err := filepath.EvalSymlinks(cmp.Or(findUp(a.ResolveDir, "node_modules/"+path),
		filepath.Join(a.ResolveDir, path)))
	if err != nil || !isFile(file) {
		return ""
	}
	return file
}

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
