package wrangler

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/bundling"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
)

const (
	typeModule    = "application/javascript+module"
	typeSourceMap = "application/source-map"
)

// formLoaders has the loader for each media type of a module.
var formLoaders = map[string]string{typeModule: "js", "application/javascript": "js",
	"text/plain": "text", "application/octet-stream": "data", "application/wasm": "wasm",
	"application/json": "json"}

// formBundler bundles the modules of a Form. Nothing changes it while the bundler runs.
type formBundler struct {
	c       codeOptions
	main    string
	modules map[string]Module // by their clean names
	inputs  map[string]deploy.Input
}

func cleanModuleName(name string) string { return strings.TrimPrefix(path.Clean(name), "/") }

// formCode is what the bundler needs of a Form.
type formCode struct {
	Main    string
	Modules map[string]Module
	Engine  program.Engine
}

func (p *Project) bundleForm(ctx context.Context, f *Form, u *deploy.Upload) error {
	code := formCode{Main: f.Metadata.MainModule, Modules: importBlobs(f), Engine: f.Engine}
	out, err := callChild(ctx, &bundleFormInChild, code)
	if err != nil {
		return err
	}
	if u.Engine = out.Engine; u.Engine != program.V8 {
		p.warnOfSmallCPU()
	}
	p.Warnings = append(p.Warnings, out.Warnings...)
	u.Code, u.Map, u.Wasm = out.Code, out.Map, out.Wasm
	guessExports(u, out.ExportNames)
	return nil
}

// bundleFormCode chooses the engine as bundleCode does.
func bundleFormCode(f formCode) (bundled, error) {
	b := &formBundler{main: cleanModuleName(f.Main), modules: map[string]Module{},
		inputs: map[string]deploy.Input{}}
	for name, m := range f.Modules {
		name = cleanModuleName(name)
		b.modules[name] = m
		if loader := formLoaders[m.Type]; loader != "" {
			b.inputs[name] = deploy.Input{Content: m.Content, Loader: loader}
			if loader == "js" && bundling.HasWord(m.Content, "Buffer") {
				b.c.Prelude = bufferShim
			}
		}
	}
	if b.inputs[b.main].Loader != "js" {
		return bundled{}, fmt.Errorf("the upload has no JavaScript for its main module %.200s",
			b.main)
	}
	b.c.Wasm = f.Engine == program.V8
	// Wrangler's bundle sets the names already. To do that twice would slow each function.
	b.c.DropsNames = bytes.Contains(b.inputs[b.main].Content, []byte("var __name = "))
	b.c.openNext = isOpenNext(b.inputs[b.main].Content)
	out, err := b.bundle()
	if f.Engine == "" && errors.Is(err, errNeedsV8) {
		f.Engine, b.c.Wasm = program.V8, true
		out, err = b.bundle()
	}
	if err != nil {
		return bundled{}, err
	}

	var warnings []string
	b.c.WasmShim = b.c.chooseWasmShim(out)
	if out.usesFiles() {
		b.c.FilesShim, warnings = b.addFiles()
	}
	if len(b.c.listLateShims()) > 0 {
		if out, err = b.bundle(); err != nil {
			return bundled{}, err
		}
	}

	result := newBundled(out, b.inputs)
	result.Engine = f.Engine
	result.Warnings = warnings
	if f.Engine != program.V8 {
		result.Warnings = append(result.Warnings, out.warnOfBcrypt()...)
		if _, ok := out.meta.Inputs[shimPrefix+"refused/WebAssembly"]; ok {
			result.Warnings = append(result.Warnings, "the code loads WebAssembly later, which "+
				"throws on QuickJS; run `ringfence deploy --engine v8` once, and the Worker keeps "+
				"that engine")
		} else {
			result.Warnings = append(result.Warnings, b.c.warnOfWasm(out)...)
		}
	}
	return result, nil
}

func (b *formBundler) bundle() (*output, error) {
	// The entry has a fixed name, because the bundler would look for a pattern on the disk.
	o := b.c.buildOptions("/", storedSpace, func(build api.PluginBuild) {
		build.OnResolve(api.OnResolveOptions{Filter: ".*"}, b.resolve)
		build.OnLoad(api.OnLoadOptions{Filter: ".*"}, b.load)
	})
	o.TsconfigRaw = "{}"
	return runBundler(o, inputName)
}

// resolve always returns a result or an error. Otherwise the bundler would read the node's disk.
func (b *formBundler) resolve(a api.OnResolveArgs) (api.OnResolveResult, error) {
	if a.Kind == api.ResolveEntryPoint && a.Path != b.c.Prelude &&
		!slices.Contains(b.c.listLateShims(), a.Path) {
		return b.name(b.main), nil
	}
	if name, ok := strings.CutPrefix(a.Path, shimPrefix); ok && a.Namespace != storedSpace {
		return api.OnResolveResult{Namespace: shimSpace, Path: name}, nil
	}
	if r, ok, err := b.c.resolveOwn(a); ok {
		return r, err
	}
	for _, text := range []string{a.Path, strings.TrimSuffix(a.Path, "?module")} {
		for _, name := range []string{path.Join(path.Dir(inputName(a.Importer)), text), text} {
			if name = cleanModuleName(name); b.inputs[name].Loader != "" {
				return b.name(name), nil
			}
		}
	}
	if module := bundling.PlatformModule(a.Path); module != "" {
		return resolveUnknown(module), nil
	}
	if a.Kind == api.ResolveJSDynamicImport || a.Kind == api.ResolveJSRequireCall {
		return shim("refused", a.Path), nil // it throws on Cloudflare too
	}
	return api.OnResolveResult{}, fmt.Errorf("cannot import %q: the upload has no such module; "+
		"let Wrangler bundle it, or add it to rules", a.Path)
}

func (b *formBundler) name(module string) api.OnResolveResult {
	if b.modules[module].Type == typeModule {
		module += moduleMark
	}
	return api.OnResolveResult{Namespace: storedSpace, Path: module}
}

func (b *formBundler) load(a api.OnLoadArgs) (api.OnLoadResult, error) {
	if a.Namespace == shimSpace && shimPrefix+a.Path == filesShim {
		return b.c.loaded(a.Path, "js", b.inputs[filesShim].Content)
	}
	if a.Namespace == shimSpace {
		return b.c.loaded(a.Path, "js", []byte(shimText(a.Path)))
	}
	name := inputName(a.Path)
	in := b.inputs[name]
	if in.Loader == "js" {
		var sourceMap []byte
		if m := b.modules[name+".map"]; m.Type == typeSourceMap {
			sourceMap = m.Content
		}
		in.Content = bundling.WithSourceMap(in.Content, sourceMap)
	}
	return b.c.loaded(name, in.Loader, in.Content)
}
