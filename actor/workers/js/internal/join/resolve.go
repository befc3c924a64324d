package join

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/bundling"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// The bundler knows each module as SPACE:NAME.
const (
	moduleSpace  = "ringfence-module"  // what an import of a Module gives
	factorySpace = "ringfence-factory" // the function that runs a CommonJS Module
	helperSpace  = "ringfence-helper"  // registry, values and buffer
	missingSpace = "ringfence-missing" // throws its PluginData

	// moduleMark ends the names in the first two spaces. It makes a module an ES module even if it
	// neither imports nor exports.
	moduleMark = "#ringfence.mjs"
)

// plainNames removes our additions from the names in a text.
var plainNames = strings.NewReplacer(moduleSpace+":", "", factorySpace+":", "", moduleMark, "")

// resolve always returns a result or an error. Otherwise the bundler would search the disk.
func (j *joiner) resolve(a api.OnResolveArgs) (api.OnResolveResult, error) {
	if a.Kind == api.ResolveEntryPoint {
		return api.OnResolveResult{Namespace: moduleSpace, Path: j.main + moduleMark}, nil
	}
	// Generated code imports by the bundler's names. Other code gains nothing by doing so.
	switch space, name, _ := strings.Cut(a.Path, ":"); space {
	case moduleSpace, factorySpace:
		return api.OnResolveResult{Namespace: space, Path: name + moduleMark}, nil
	case helperSpace:
		return api.OnResolveResult{Namespace: space, Path: name}, nil
	}

	if a.Namespace == helperSpace {
		return api.OnResolveResult{Path: a.Path, External: true}, nil
	}

	importer := strings.TrimSuffix(a.Importer, moduleMark)
	name := find(importer, a.Path)
	_, exists := j.modules[name]
	builtin := bundling.PlatformModule(a.Path)
	// A Module can hide "node:path", but not "path".
	if slices.Contains(program.Builtin, builtin) && !(exists && builtin == a.Path) {
		return api.OnResolveResult{Path: builtin, External: true}, nil
	}
	if exists {
		return api.OnResolveResult{Namespace: moduleSpace, Path: name + moduleMark}, nil
	}

	class, text := "Error", fmt.Sprintf(`No such module "%s".`, name)
	if escapes(name) {
		class, text = "TypeError", fmt.Sprintf(`Invalid module specifier "%s".`, a.Path)
	}
	if a.Kind != api.ResolveJSDynamicImport {
		name += " from " + importer
		text += fmt.Sprintf("\n  imported from \"%s\"", importer)
	}
	return api.OnResolveResult{Namespace: missingSpace, Path: name,
		PluginData: "new " + class + "(" + quote(text) + ")"}, nil
}

// find returns the clean name of the module that an import means. Its twin is resolve in
// registry.js.
func find(importer, name string) string {
	switch {
	case strings.HasPrefix(name, "node:") || strings.HasPrefix(name, "cloudflare:"):
		return name
	case path.IsAbs(name):
		return path.Join(".", name)
	}
	return path.Join(path.Dir(importer), name)
}

// escapes reports whether a clean name lies above the root.
func escapes(name string) bool { return name == ".." || strings.HasPrefix(name, "../") }
