package wrangler

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/bundling"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport/saved"
)

// bundler bundles the files of a project. Its plugin runs on many goroutines.
type bundler struct {
	p     *Project
	c     codeOptions
	unenv string // its directory; empty: not installed

	mu       sync.Mutex
	inputs   map[string]deploy.Input // all that was loaded, by name
	packages packageFiles
}

// bundleCode bundles for V8 only if that was chosen, or if the bundle for QuickJS is refused for
// its WebAssembly. So a Worker that runs on QuickJS never changes its engine by itself.
func (p *Project) bundleCode(u *deploy.Upload) error {
	err := p.bundleForEngine(u)
	if u.Engine == "" && errors.Is(err, errNeedsV8) {
		u.Engine = program.V8
		return p.bundleForEngine(u)
	}
	return err
}

func (p *Project) bundleForEngine(u *deploy.Upload) (err error) {
	entry := from(p.dir, p.main.text())
	if !p.looksFor(entry) {
		remedy := "correct main, or run the project's build"
		if p.command.line != "" {
			remedy = "build.command must write it"
		}
		return fmt.Errorf("%s: there is no file %s; %s", p.main.place(), shown(entry), remedy)
	}
	b := &bundler{p: p, c: p.code, unenv: findUnenv(p.home), inputs: map[string]deploy.Input{},
		packages: packageFiles{}}
	b.c.Wasm = u.Engine == program.V8
	b.readTSConfig(entry)
	// Windows also corrects the case of letters here. The bundler would keep that of main, and
	// Sources.Entry must be the name of an input.
	if real, err := filepath.EvalSymlinks(entry); err == nil {
		entry = real
	}
	defer b.noteFiles()
	key := b.key(entry)
	out := p.Cache.bundle(b, key)
	if out == nil {
		if out, err = b.bundle(entry); err != nil {
			return err
		}
		p.Cache.remember(b, key, entry)
	}
	b.warnOfPipelines(out)
	p.bundled, p.wasmImports = b, b.listWasmImports(out)
	if u.Engine != program.V8 {
		p.warnOfSmallCPU()
		p.Warnings = append(p.Warnings, out.warnOfBcrypt()...)
		p.Warnings = append(p.Warnings, b.c.warnOfWasm(out)...)
	}
	u.Code, u.Map, u.Wasm = out.code, out.sourceMap, collectWasm(b.inputs, out.code)
	guessExports(u, out.meta.Outputs["worker.js"].Exports)
	u.Sources, err = b.sources(out, entry)
	return err
}

// guessExports takes each name that the code exports for a class.
func guessExports(u *deploy.Upload, names []string) {
	u.ExportNames = names
	u.Exports.Classes = slices.DeleteFunc(slices.Clone(u.ExportNames),
		func(name string) bool { return name == "default" })
}

func (b *bundler) options(entry string) api.BuildOptions {
	o := b.c.buildOptions(b.p.dir, entry, func(build api.PluginBuild) {
		build.OnResolve(api.OnResolveOptions{Filter: "."},
			func(a api.OnResolveArgs) (api.OnResolveResult, error) { return b.resolve(build, a) })
		build.OnLoad(api.OnLoadOptions{Filter: "."}, b.load)
	})
	o.Tsconfig, o.Loader = b.c.tsconfig, jsxEverywhere
	return o
}

// bundle bundles a second time if the code needs a shim, such as that of the global Buffer. Shims
// cost time in each isolate, so other code does not get them.
func (b *bundler) bundle(entry string) (*output, error) {
	r := api.Build(b.options(entry))
	if len(r.Errors) > 0 {
		return nil, failure(b.advise(r.Errors), b.shown)
	}
	b.p.Warnings = append(b.p.Warnings, describe(r.Warnings, b.shown)...)
	out, err := newOutput(r)
	if err != nil {
		return nil, err
	}
	b.c.Prelude = preludeFor(out)
	b.c.URLPattern = b.addsURLPattern(out)
	b.c.WasmShim = b.c.chooseWasmShim(out)
	if b.p.search.isOn && out.usesFiles() {
		if b.c.FilesShim, err = b.addFiles(entry); err != nil {
			return nil, err
		}
	}
	if b.c.Prelude == "" && !b.c.URLPattern && len(b.c.listLateShims()) == 0 {
		return out, nil
	}
	return runBundler(b.options(entry), b.shown)
}

func preludeFor(out *output) string {
	if bundling.HasWord(out.code, "Buffer") {
		return bufferShim
	}
	return ""
}

func (b *bundler) warnOfPipelines(out *output) {
	var found []string
	for name, in := range out.meta.Inputs {
		for _, i := range in.Imports {
			if isOwn(name) && i.Path == "cloudflare:pipelines" {
				found = append(found, fmt.Sprintf(
					"%s: %s is not supported by Ringfence; each use throws", b.shown(name), i.Path))
			}
		}
	}
	slices.Sort(found)
	b.p.Warnings = append(b.p.Warnings, slices.Compact(found)...)
}

// aliased marks a path that an alias has given, so that no alias applies to it again.
type aliased struct{}

// resolve returns an empty result for what the bundler resolves by itself.
func (b *bundler) resolve(build api.PluginBuild, a api.OnResolveArgs) (api.OnResolveResult, error) {
	if a.PluginData == (probe{}) {
		return api.OnResolveResult{}, nil
	}
	if path, ok := strings.CutPrefix(a.Path, shimPrefix); ok {
		return api.OnResolveResult{Namespace: shimSpace, Path: path}, nil
	}
	if to, ok := b.c.Alias[a.Path]; ok && a.PluginData != (aliased{}) && a.Namespace != shimSpace {
		r := build.Resolve(to, api.ResolveOptions{ResolveDir: b.p.dir, Kind: a.Kind,
			PluginData: aliased{}})
		if len(r.Errors) > 0 {
			return api.OnResolveResult{}, fmt.Errorf("cannot find %q, the alias of %q; "+
				"correct the key alias, or install the package", to, a.Path)
		}
		return api.OnResolveResult{Path: r.Path, Namespace: r.Namespace, External: r.External}, nil
	}
	if b.isInstalled(build, a) {
		return api.OnResolveResult{}, nil
	}
	module := bundling.PlatformModule(a.Path)
	if !b.prefersUnenv(module) {
		if r, ok, err := b.c.resolveOwn(a); ok {
			return r, err
		}
	}
	if module != "" {
		file := unenvFile(b.unenv, module)
		switch {
		case file == "":
			return resolveUnknown(module), nil
		case a.Kind == api.ResolveJSRequireCall:
			return shim("require", module), nil
		}
		return api.OnResolveResult{Path: file, SideEffects: api.SideEffectsFalse}, nil
	}
	if file := b.findBareWasm(a); file != "" {
		return api.OnResolveResult{Path: file}, nil
	}
	// Modules that are uploaded as they are name each other without "./".
	if b.c.noBundle && a.Path[0] != '.' && isFile(filepath.Join(a.ResolveDir, a.Path)) {
		return api.OnResolveResult{Path: filepath.Join(a.ResolveDir, a.Path)}, nil
	}
	return api.OnResolveResult{}, nil
}

// load reads each file once, so that Sources has what the bundle has, even if the file changes.
// Only a file that may be disabled is read again, by the bundler.
func (b *bundler) load(a api.OnLoadArgs) (api.OnLoadResult, error) {
	name := shimPrefix + a.Path
	if a.Namespace == "file" {
		name = b.name(a.Path)
	} else if a.Namespace != shimSpace {
		return api.OnLoadResult{}, nil
	}
	b.mu.Lock()
	in, known := b.inputs[name]
	b.mu.Unlock()
	leave := b.mayBeDisabled(name, a)
	if !known {
		var err error
		if in, err = b.read(name, a); err != nil {
			if leave {
				err = nil // the bundler reports it, unless the file is disabled
			}
			return api.OnLoadResult{}, err
		}
		b.mu.Lock()
		b.inputs[name] = in
		b.mu.Unlock()
	}
	if leave && b.c.loadsAlike(name, in) && hasSize(a.Path, len(in.Content)) {
		return api.OnLoadResult{}, nil
	}
	r, err := b.c.loaded(b.shown(name), in.Loader, in.Content)
	if a.Namespace == shimSpace {
		r.ResolveDir = b.p.dir
	}
	return r, err
}

func (b *bundler) read(name string, a api.OnLoadArgs) (in deploy.Input, err error) {
	if a.Namespace == shimSpace {
		return deploy.Input{Loader: "js", Content: []byte(shimText(a.Path))}, nil
	}
	in = deploy.Input{Loader: b.c.loaderOf(name), Own: isOwn(name)}
	in.Content, err = os.ReadFile(a.Path)
	if err != nil || in.Loader == "data" || in.Loader == "wasm" {
		return in, err
	}
	if string(in.Content[:min(len(bom), len(in.Content))]) == bom {
		return in, nil // the editor's patches must fit the file; loaded removes the mark
	}
	if in.Loader == "text" && !saved.IsUTF16(in.Content) {
		return in, nil
	}
	in.Content, err = io.ReadAll(saved.NewReader(bytes.NewReader(in.Content)))
	if err != nil {
		return in, fmt.Errorf("%s %w", b.shown(name), err)
	}
	return in, nil
}

// name returns the name of an input.
func (b *bundler) name(file string) string {
	if rel, err := filepath.Rel(b.p.dir, file); err == nil {
		file = rel
	}
	return filepath.ToSlash(file)
}

// shown returns the file of an input for a message.
func (b *bundler) shown(name string) string {
	if !isOwn(name) || strings.HasPrefix(name, "<") {
		return name
	}
	return shown(from(b.p.dir, name))
}

// isOwn reports whether an input is a file of the project, not of a package.
func isOwn(name string) bool {
	return !strings.HasPrefix(name, shimPrefix) && !strings.HasPrefix(name, disabledPrefix) &&
		!strings.Contains("/"+name, "/node_modules/")
}

// noteFiles adds the inputs to the project's Files. Packages change with the files of their
// manager, which are far fewer.
func (b *bundler) noteFiles() {
	for name := range b.inputs {
		if isOwn(name) {
			b.p.Files = append(b.p.Files, from(b.p.dir, name))
		}
	}
	for _, name := range []string{"package.json", "package-lock.json", "pnpm-lock.yaml",
		"yarn.lock", "bun.lock", "node_modules/.package-lock.json", "node_modules/.modules.yaml"} {
		b.p.Files = append(b.p.Files, filepath.Join(b.p.home, name))
		if file := findUp(b.p.home, name); file != "" {
			b.p.Files = append(b.p.Files, file)
		}
	}
}

// advise says what to do about each import that was not found.
func (b *bundler) advise(messages []api.Message) []api.Message {
	for i, m := range messages {
		if err := b.rewordRefusal(m.Text); err != nil {
			messages[i].Text, messages[i].Detail = err.Error(), err
		}
		quoted, ok := strings.CutPrefix(m.Text, "Could not resolve ")
		path, err := strconv.Unquote(quoted)
		if !ok || err != nil || path == "" {
			continue
		}
		var why string
		switch {
		case bundling.PlatformModule(path) != "":
			why = "it is not supported by Ringfence"
		case path[0] == '.' || path[0] == '/':
			why = "there is no such file"
		case !b.c.Wasm && isBareWasm(path): // findBareWasm may find it
			why, messages[i].Detail = errNeedsV8.Error(), errNeedsV8
		case strings.HasPrefix(path, "virtual:"):
			why = "a Vite plugin generates it; run the project's build first"
		case findUp(b.p.home, "node_modules/"+packageOf(path)) != "":
			why = "the package " + packageOf(path) + " has no such module for Workers"
		default:
			why = "the package is not installed; run `npm install`, or `npm install " +
				packageOf(path) + "`"
		}
		messages[i].Text = fmt.Sprintf("cannot import %s: %s", quoted, why)
	}
	return messages
}

func packageOf(path string) string {
	parts := strings.Split(path, "/")
	if path[0] == '@' && len(parts) > 1 {
		return parts[0] + "/" + parts[1]
	}
	return parts[0]
}
