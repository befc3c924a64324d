package join

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/bundling"
)

//go:embed registry.js
var registry string

const (
	registryModule = `"` + helperSpace + `:registry"`
	valuesModule   = `"` + helperSpace + `:values"`
	bufferModule   = `"` + helperSpace + `:buffer"`
)

func (j *joiner) load(a api.OnLoadArgs) (api.OnLoadResult, error) {
	text, err := j.text(a)
	return api.OnLoadResult{Contents: &text, Loader: api.LoaderJS}, err
}

// text returns the JavaScript for a name that resolve has given.
func (j *joiner) text(a api.OnLoadArgs) (string, error) {
	switch {
	case a.Namespace == missingSpace:
		// The bundler lets an import take any name from CommonJS. The stack would show only
		// generated code, and would become part of the message that the loader throws.
		return fmt.Sprintf("module.exports = {}\nthrow Object.assign(%s, { stack: \"\" })",
			a.PluginData), nil
	case a.Namespace == helperSpace && a.Path == "buffer":
		return bundling.GlobalBuffer, nil
	case a.Namespace == helperSpace && a.Path == "values":
		return j.values(), nil
	case a.Namespace == helperSpace:
		return registry + j.tables(), nil
	}

	name := strings.TrimSuffix(a.Path, moduleMark)
	m := j.modules[name]
	if a.Namespace == factorySpace {
		return adapt(name, slices.Concat(
			[]byte("export default function (module, exports, require, __filename, __dirname) {{"),
			hashbang.ReplaceAll(m.Source, []byte("//")), []byte("\n}}"))), nil
	}
	switch m.Kind {
	case "js":
		return adapt(name, m.Source), nil
	case "cjs":
		return fmt.Sprintf("import { requireFrom } from %s\nexport default requireFrom(\"\", %s)",
			registryModule, quote("/"+name)), nil
	case "text":
		return "export default " + quote(string(m.Source)), nil
	case "json":
		return "export default JSON.parse(" + quote(string(m.Source)) + ")", nil
	case "data":
		return bundling.DataModule(m.Source), nil
	}
	//lint:ignore ST1005 programs see this as an exception
	return "", fmt.Errorf("TypeError: The module %q has the unknown type %q.", name, m.Kind)
}

var hashbang = regexp.MustCompile(`^#!`)

// adapt returns code with what it needs from the runtime. It only appends, so positions stay right.
func adapt(name string, code []byte) string {
	if replaced := replaceComputedImports(code); replaced != nil {
		code = fmt.Appendf(replaced, "\n;import { importFrom as %[1]sFrom } from %s\n"+
			"function %[1]s(name) { return %[1]sFrom(%[3]s, name) }",
			importStandIn, registryModule, quote(name))
	}
	if bundling.HasWord(code, "Buffer") {
		code = slices.Concat(code, []byte("\n;import "+bufferModule))
	}
	if bytes.Contains(code, []byte("sourceMappingURL")) {
		code = bundling.WithSourceMap(code, nil)
	}
	return string(code)
}

// tables returns the code that fills the tables of registry.js.
func (j *joiner) tables() string {
	var b strings.Builder
	fmt.Fprintf(&b, "import required from %s\nfor (const pair of required) values.set(...pair)\n",
		valuesModule)
	for i, name := range slices.Sorted(maps.Keys(j.modules)) {
		key := quote(name)
		fmt.Fprintf(&b, "imports.set(%s, () => import(%s))\n", key, quote(moduleSpace+":"+name))
		if j.modules[name].Kind == "cjs" {
			fmt.Fprintf(&b, "import factory%d from %s\n", i, quote(factorySpace+":"+name))
			fmt.Fprintf(&b, "factories.set(%s, factory%d)\n", key, i)
		}
	}
	return b.String()
}

// values returns a module with the entries of that table. It is CommonJS, because only there does
// the bundler link module.require, which the Define of require spares.
func (j *joiner) values() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(j.modules)) {
		if j.modules[name].Kind != "cjs" && j.mayBeRequired(name) {
			fmt.Fprintf(&b, "[%s, () => module.require(%s)],", quote(name),
				quote(moduleSpace+":"+name))
		}
	}
	return "module.exports = [" + b.String() + "]"
}

// mayBeRequired reports whether require() can reach a module that is not CommonJS. The bundler
// refuses to require a module that awaits at its top level, so an ES module counts only if some
// CommonJS mentions it.
func (j *joiner) mayBeRequired(name string) bool {
	if j.modules[name].Kind != "js" {
		return true
	}
	for _, m := range j.modules {
		if m.Kind == "cjs" && bundling.HasWord(m.Source, path.Base(name)) {
			return true
		}
	}
	return false
}

// quote returns a string of JavaScript.
func quote(s string) string {
	b, _ := json.Marshal(s) // a string cannot fail
	return string(b)
}
