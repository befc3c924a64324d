package wrangler

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/bundling"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// A shim is a module that the bundler makes up. Its name is "ringfence:KIND/MODULE".
const (
	shimSpace  = "ringfence"
	shimPrefix = shimSpace + ":"

	// bufferShim defines the global Buffer.
	bufferShim = shimPrefix + "builtin/node:buffer"
)

func shim(kind, module string) api.OnResolveResult {
	return api.OnResolveResult{Namespace: shimSpace, Path: kind + "/" + module}
}

// shimText returns the code of a shim, by its name without shimPrefix.
func shimText(path string) string {
	kind, module, _ := strings.Cut(path, "/")
	name := quote(module)
	switch kind {
	case "require": // a bundle has no function require for the modules that it leaves out
		return "import * as all from " + name + "\nmodule.exports = all.default ?? all"
	case "lazy":
		return fmt.Sprintf(lazyShim, name)
	case "unknown":
		return fmt.Sprintf(unknownShim, name)
	case "wasm":
		return wasmShimText(module)
	case "urlpattern":
		return lazyURLPattern
	case "import":
		if strings.HasPrefix(module, "node:") {
			return "export * from " + name + "\nexport { default } from " + name
		}
		return "export * from " + name
	case "builtin":
		return bundling.GlobalBuffer
	}
	return "throw new Error(" + quote(module+" is not supported by Ringfence") + ")"
}

// resolveOwn resolves the modules that the runtime has, and those that it refuses. Libraries try
// import() and require() to learn what there is, so these fail only when they run.
func (c *codeOptions) resolveOwn(a api.OnResolveArgs) (r api.OnResolveResult, ok bool, err error) {
	module := bundling.PlatformModule(a.Path)
	late := a.Kind == api.ResolveJSDynamicImport || a.Kind == api.ResolveJSRequireCall
	switch builtin := slices.Contains(program.Builtin, module); {
	case builtin && late && loadsLazily(module):
		return shim("lazy", module), true, nil
	case builtin && a.Kind == api.ResolveJSRequireCall:
		return shim("require", module), true, nil
	case builtin && late:
		return shim("import", module), true, nil
	case builtin:
		return api.OnResolveResult{Path: module, External: true,
			SideEffects: api.SideEffectsFalse}, true, nil
	case late && strings.HasPrefix(module, "cloudflare:"):
		return shim("refused", module), true, nil
	case c.Wasm && strings.HasPrefix(a.Path, wasmPrefix):
		return api.OnResolveResult{Path: a.Path, External: true}, true, nil
	case !c.Wasm && late && strings.HasSuffix(strings.TrimSuffix(a.Path, "?module"), ".wasm"):
		return shim("refused", "WebAssembly"), true, nil
	case strings.HasPrefix(module, "cloudflare:"):
		return r, true, fmt.Errorf("%s is not supported by Ringfence", module)
	}
	return r, false, nil
}

// findUnenv returns the directory of the unenv that Wrangler uses, or "". Under pnpm it can be
// found only from Wrangler's real directory.
func findUnenv(dir string) string {
	starts := []string{dir}
	if wrangler, err := filepath.EvalSymlinks(findUp(dir, "node_modules/wrangler")); err == nil &&
		filepath.IsAbs(wrangler) {
		starts = []string{wrangler, dir}
	}
	for _, name := range []string{"node_modules/unenv", "node_modules/.pnpm/node_modules/unenv"} {
		for _, start := range starts {
			if found := findUp(start, name); found != "" {
				real, _ := filepath.EvalSymlinks(found) // "" if it has just gone
				return real
			}
		}
	}
	return ""
}

// unenvFile returns unenv's file for a module of Node, or "".
func unenvFile(unenv, module string) string {
	name := strings.TrimPrefix(module, "node:")
	// The second is the layout of Wrangler 3.
	for _, form := range []string{"dist/runtime/node/%s.mjs", "runtime/node/%s/index.mjs"} {
		if file := filepath.Join(unenv, fmt.Sprintf(form, name)); unenv != "" && isFile(file) {
			return file
		}
	}
	return ""
}
