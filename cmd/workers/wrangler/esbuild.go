package wrangler

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/bundling"
	"github.com/ringfence/ringfence/node/deploy"
)

// codeOptions say how to bundle. The exported fields are the Options of deploy.Sources, so they are
// a data format.
type codeOptions struct {
	Define      map[string]string `json:"define,omitempty"`
	Alias       map[string]string `json:"alias,omitempty"`
	Rules       []rule            `json:"rules,omitempty"`
	JSXFactory  string            `json:"jsx_factory,omitempty"`
	JSXFragment string            `json:"jsx_fragment,omitempty"`
	DropsNames  bool              `json:"drops_names,omitempty"` // keep_names is false
	// PrefersPackages lets an installed package hide Node's module of the same name.
	PrefersPackages bool `json:"prefers_packages,omitempty"`

	// The bundler takes these from files that are no inputs.
	Compiler map[string]json.RawMessage `json:"compiler,omitempty"` // of tsconfig.json
	Pure     []string                   `json:"pure,omitempty"`     // inputs without side effects
	Modules  []string                   `json:"modules,omitempty"`  // those of "type": "module"

	Prelude string `json:"prelude,omitempty"` // an input that runs first
	// URLPattern adds that global: see urlpattern.go.
	URLPattern bool `json:"url_pattern,omitempty"`
	// WasmShim stands in for WebAssembly: see wasm_stand_in.go.
	WasmShim string `json:"wasm_shim,omitempty"`
	// FilesShim has the files of /bundle: see bundle_files.go.
	FilesShim string `json:"files_shim,omitempty"`
	// Wasm makes imports of WebAssembly real, which needs V8: see wasm.go.
	Wasm bool `json:"wasm,omitempty"`

	tsconfig string
	noBundle bool
	openNext bool // of an upload: see next_images.go
}

func standardDefines(dev bool, nodeEnv string) map[string]string {
	mode := "production"
	if dev {
		mode = "development"
	}
	mode = quote(cmp.Or(nodeEnv, mode))
	return map[string]string{"navigator.userAgent": `"Cloudflare-Workers"`,
		"process.env.NODE_ENV": mode, "global.process.env.NODE_ENV": mode,
		"globalThis.process.env.NODE_ENV": mode}
}

// buildOptions returns what a first bundle and a later one share.
func (c *codeOptions) buildOptions(dir, entry string,
	plugin func(api.PluginBuild)) api.BuildOptions {
	o := bundling.Options()
	o.AbsWorkingDir = dir
	o.EntryPoints = []string{entry}
	o.Metafile = true
	o.KeepNames = !c.DropsNames
	o.Conditions = []string{"workerd", "worker", "browser"}
	o.Define = c.Define
	o.JSXFactory, o.JSXFragment = c.JSXFactory, c.JSXFragment
	o.Plugins = []api.Plugin{{Name: "ringfence", Setup: plugin}}

	if c.Prelude != "" {
		o.Inject = []string{c.Prelude}
	}
	if c.URLPattern {
		o.Inject = append(o.Inject, urlPatternShim)
	}
	o.Inject = append(o.Inject, c.listLateShims()...)
	return o
}

// listLateShims returns the shims that only a first bundle can show the need for, apart from those
// that Cache knows.
func (c *codeOptions) listLateShims() []string {
	return slices.DeleteFunc([]string{c.WasmShim, c.FilesShim},
		func(name string) bool { return name == "" })
}

// output is the result of the bundler.
type output struct {
	code, sourceMap []byte
	meta            metafile
}

type metafile struct {
	Inputs  map[string]struct{ Imports []metaImport }
	Outputs map[string]struct {
		Exports    []string
		Imports    []metaImport
		EntryPoint string
	}
}

type metaImport struct {
	Path, Original string
	External       bool
}

// runBundler makes one bundle. name gives the file of an input.
func runBundler(o api.BuildOptions, name func(string) string) (*output, error) {
	r := api.Build(o)
	if len(r.Errors) > 0 {
		return nil, failure(r.Errors, name)
	}
	return newOutput(r)
}

func newOutput(r api.BuildResult) (*output, error) {
	out := &output{}
	for _, f := range r.OutputFiles {
		switch filepath.Base(f.Path) {
		case "worker.js":
			out.code = bundling.RepairLoops(f.Contents)
		case "worker.js.map":
			out.sourceMap = f.Contents
		}
	}
	if len(out.code) > deploy.MaxFile {
		return nil, fmt.Errorf("cannot bundle the project: its code has more than %d MiB; "+
			"make large files assets", deploy.MaxFile>>20)
	}
	if err := json.Unmarshal([]byte(r.Metafile), &out.meta); err != nil {
		return nil, err
	}
	out.adaptServiceWorker()
	return out, nil
}

// maxShown bounds the messages of one bundle.
const maxShown = 20

// describe returns messages as FILE:LINE:COLUMN: TEXT. name gives the file of an input.
func describe(messages []api.Message, name func(string) string) (all []string) {
	for _, m := range messages {
		text := m.Text
		if l := m.Location; l != nil {
			column := utf8.RuneCountInString(l.LineText[:min(l.Column, len(l.LineText))]) + 1
			text = fmt.Sprintf("%s:%d:%d: %s", name(l.File), l.Line, column, text)
		}
		if len(all) == maxShown {
			return append(all, fmt.Sprintf("and %d more", len(messages)-maxShown))
		}
		all = append(all, text)
	}
	return all
}

// bundleError has the bundler's messages, and the errors of our plugin that caused them.
type bundleError struct {
	text   string
	causes []error
}

func (e *bundleError) Error() string   { return e.text }
func (e *bundleError) Unwrap() []error { return e.causes }

func failure(messages []api.Message, name func(string) string) error {
	e := &bundleError{text: strings.Join(describe(messages, name), "\n")}
	for _, m := range messages {
		if cause, ok := m.Detail.(error); ok {
			e.causes = append(e.causes, cause)
		}
	}
	return e
}

// rule is a glob of the key rules.
type rule struct {
	Glob   string `json:"glob"`
	Loader string `json:"loader"`
}

var (
	ruleLoaders = map[string]string{"Text": "text", "Data": "data", "CompiledWasm": "wasm"}
	// extensionLoaders has Wrangler's defaults, which allow JSX in all JavaScript.
	extensionLoaders = map[string]string{".js": "jsx", ".mjs": "jsx", ".cjs": "jsx", ".jsx": "jsx",
		".ts": "ts", ".mts": "ts", ".cts": "ts", ".tsx": "tsx", ".json": "json", ".css": "css",
		".txt": "text", ".html": "text", ".sql": "text", ".bin": "data", ".wasm": "wasm"}
	loaders = map[string]api.Loader{"js": api.LoaderJS, "jsx": api.LoaderJSX, "ts": api.LoaderTS,
		"tsx": api.LoaderTSX, "json": api.LoaderJSON, "css": api.LoaderEmpty,
		"text": api.LoaderText}
)

// loaderOf returns the loader of an input, or "". As in Wrangler, a * also matches slashes.
func (c *codeOptions) loaderOf(name string) string {
	for _, r := range c.Rules {
		glob := strings.ReplaceAll(regexp.QuoteMeta(r.Glob), `\*`, ".*")
		if ok, _ := regexp.MatchString(`^(\./)?`+glob+"$", "./"+name); ok {
			return r.Loader
		}
	}
	return extensionLoaders[path.Ext(name)]
}

const bom = "\ufeff"

// loaded returns an input as the bundler takes it.
func (c *codeOptions) loaded(name, loader string, content []byte) (api.OnLoadResult, error) {
	text := strings.TrimPrefix(string(content), bom)
	switch loader {
	case "data":
		text, loader = bundling.DataModule(content), "js"
	case "wasm":
		switch {
		case c.Wasm:
			text, loader = "export { default } from "+quote(nameWasm(content)), "js"
		case c.standsInForNext(name):
			text, loader = nextImagesStandIn, "js"
		default:
			return api.OnLoadResult{}, fmt.Errorf("cannot import %s: %w", name, errNeedsV8)
		}
	}
	if _, ok := loaders[loader]; !ok {
		return api.OnLoadResult{}, fmt.Errorf(
			"cannot import %s: its type is not known; add it to rules, as Text or Data", name)
	}
	return api.OnLoadResult{Contents: &text, Loader: loaders[loader]}, nil
}
