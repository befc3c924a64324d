package wrangler

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/evanw/esbuild/pkg/api"
)

// A service worker exports nothing. It listens for events, and has its bindings as globals. Its
// bundle becomes an ordinary module, so nodes need not know the format.

//go:embed service_worker.js
var serviceWorkerAdapter []byte

// adaptServiceWorker changes the output if it is that of a service worker. It keeps the numbers of
// the lines, so the source map still fits.
func (out *output) adaptServiceWorker() {
	main := out.meta.Outputs["worker.js"]
	if len(main.Exports) > 0 || !bytes.Contains(out.code, []byte("addEventListener(")) {
		return
	}

	code := out.code
	if bytes.HasPrefix(code, []byte("#!")) {
		code = append([]byte("//"), code...)
	}
	assigned, _ := json.Marshal(listUndeclared(code)) // strings cannot fail
	out.code = slices.Concat([]byte("__ringfenceStart("), assigned, []byte(");"), code,
		[]byte("\n"), serviceWorkerAdapter)

	main.Exports = []string{"default"}
	out.meta.Outputs["worker.js"] = main
}

var assignment = regexp.MustCompile(`(?:^|[^.\w$#])([A-Za-z_$][\w$]*)(?: = | in | of )`)

// listUndeclared returns the variables that code assigns without declaring them, and a few more.
// The minifier renames all that are declared, so these are the names that survive it.
func listUndeclared(code []byte) []string {
	listAssigned := func(code []byte) map[string]bool {
		names := map[string]bool{}
		for rest := code; ; {
			m := assignment.FindSubmatchIndex(rest)
			if m == nil {
				return names
			}
			names[string(rest[m[2]:m[3]])] = true
			rest = rest[m[1]-1:] // its last space may precede the next name
		}
	}
	renamed := api.Transform(string(code),
		api.TransformOptions{MinifyIdentifiers: true, Format: api.FormatESModule})
	survivors := listAssigned(renamed.Code)

	all := []string{}
	for name := range listAssigned(code) {
		if survivors[name] {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return all
}

// blobKinds are the bindings whose values are parts of an upload. Wrangler makes one of each module
// that a service worker imports.
var blobKinds = []string{"text_blob", "data_blob", "wasm_module"}

// importBlobs returns the modules of an upload. A service worker's script then begins by importing
// its blobs into globals, on its first line.
func importBlobs(f *Form) map[string]Module {
	script, ok := f.Modules[f.Metadata.BodyPart]
	if !ok {
		return f.Modules
	}

	var imports []byte
	for i, b := range f.Metadata.Bindings {
		b = maps.Clone(b)
		if slices.Contains(blobKinds, b.take("type")) {
			imports = fmt.Appendf(imports, "import __blob%d from %s; globalThis[%s] = __blob%[1]d;", i,
				quote("./"+b.take("part")), quote(b.take("name")))
		}
	}

	modules := maps.Clone(f.Modules)
	modules[f.Metadata.BodyPart] = Module{script.Type, append(imports, script.Content...)}
	return modules
}
