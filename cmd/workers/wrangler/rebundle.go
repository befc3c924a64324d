package wrangler

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/bundling"
	"github.com/ringfence/ringfence/node/deploy"
)

// The bundler knows a stored input as storedSpace:NAME. It learns that one is an ES module for Node
// only from the end of its name, so moduleMark is added to those.
const (
	storedSpace = "ringfence-stored"
	moduleMark  = "#ringfence.mjs"
)

// inputName returns the name of an input without these additions.
func inputName(key string) string {
	key, _, _ = strings.Cut(strings.TrimPrefix(key, storedSpace+":"), " with {")
	return strings.TrimSuffix(key, moduleMark)
}

// rebundler bundles stored inputs. Nothing changes it while the bundler runs.
type rebundler struct {
	c      codeOptions
	inputs map[string]deploy.Input
}

// Rebundle is RebundleContext with a context that never ends.
func Rebundle(u *deploy.Upload, changed map[string][]byte) (*deploy.Upload, error) {
	return RebundleContext(context.Background(), u, changed)
}

// RebundleContext returns u with other Code, Map, Wasm and Sources: those of its Sources with some
// changes. A name that is new adds a file, and nil removes one. It reads no file, so the code can
// import only the modules of packages that it imported before, and none by a pattern, as
// import(`./${name}.js`) does. The result has no Exports.
func RebundleContext(ctx context.Context, u *deploy.Upload,
	changed map[string][]byte) (*deploy.Upload, error) {
	s := u.Sources
	if s == nil || s.ReadOnly && len(changed) > 0 {
		return nil, errors.New("cannot change this version: its code is the output of a build; " +
			"change the project, and run `deploy`")
	}
	out, err := callChild(ctx, &rebundleInChild, edit{s, changed})
	if err != nil {
		return nil, err
	}
	next, sources := *u, *s
	sources.Inputs = out.Inputs
	next.Code = out.Code
	next.Map = out.Map
	next.Wasm = out.Wasm
	next.ExportNames = out.ExportNames
	next.Sources, next.Exports = &sources, deploy.Upload{}.Exports
	return &next, nil
}

// edit has the arguments of Rebundle.
type edit struct {
	Sources *deploy.Sources
	Changed map[string][]byte
}

func bundleEdit(e edit) (bundled, error) {
	s := e.Sources
	b := &rebundler{inputs: map[string]deploy.Input{}}
	maps.Copy(b.inputs, s.Inputs)
	if err := json.Unmarshal(s.Options, &b.c); err != nil {
		return bundled{}, fmt.Errorf("cannot read the options of this version: %w", err)
	}
	if err := b.change(e.Changed); err != nil {
		return bundled{}, err
	}
	o := b.c.buildOptions("/", s.Entry, func(build api.PluginBuild) {
		build.OnResolve(api.OnResolveOptions{Filter: ".*"}, b.resolve)
		build.OnLoad(api.OnLoadOptions{Filter: ".*"}, b.load)
	})
	compiler, err := json.Marshal(map[string]any{"compilerOptions": b.c.Compiler})
	if err != nil {
		return bundled{}, err
	}
	o.TsconfigRaw = string(compiler)
	out, err := runBundler(o, inputName)
	if err != nil {
		return bundled{}, err
	}
	for key := range out.meta.Inputs {
		if in, ok := b.inputs[inputName(key)]; ok {
			// The old imports stay, so that a later change can bring one back.
			imports := map[string]string{}
			maps.Copy(imports, in.Imports)
			maps.Copy(imports, out.meta.resolved(key, inputName))
			in.Imports = imports
			b.inputs[inputName(key)] = in
		}
	}
	result := newBundled(out, b.inputs)
	result.Inputs = b.inputs
	return result, nil
}

func (b *rebundler) change(changed map[string][]byte) error {
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		in, known := b.inputs[name]
		switch {
		case known && !in.Own || !isOwn(name):
			return fmt.Errorf("cannot change %s: it belongs to a package", name)
		case name != path.Clean(name) || path.IsAbs(name):
			return fmt.Errorf("cannot add %q: want a path such as src/name.ts", name)
		case changed[name] == nil:
			delete(b.inputs, name)
			continue
		case !known:
			in = deploy.Input{Loader: b.c.loaderOf(name), Own: true}
		}
		in.Content = changed[name]
		b.inputs[name] = in
	}
	return nil
}

// resolve always returns a result or an error. Otherwise the bundler would read the node's disk.
func (b *rebundler) resolve(a api.OnResolveArgs) (api.OnResolveResult, error) {
	name := a.Path // of the entry, or the prelude
	if a.Namespace == storedSpace {
		name = b.inputs[inputName(a.Importer)].Imports[a.Path]
	}
	// One text may stand in import(), and also in an import of another kind.
	if !b.has(name) || strings.HasPrefix(name, shimPrefix+"import/") {
		if to := b.c.Alias[a.Path]; bundling.PlatformModule(to) != "" {
			a.Path = to
		}
		r, ok, err := b.c.resolveOwn(a)
		if ok && r.Namespace != shimSpace {
			return r, err
		}
		name = shimPrefix + r.Path
		if !ok {
			name = b.find(inputName(a.Importer), a.Path)
		}
	}
	switch {
	case name != "":
	case a.Namespace == storedSpace && !b.inputs[inputName(a.Importer)].Own:
		// A package has tried it in a try block, and it was not found then either.
		return api.OnResolveResult{Path: a.Path, External: true}, nil
	case strings.HasPrefix(a.Path, ".") || a.Namespace != storedSpace:
		return api.OnResolveResult{}, fmt.Errorf("cannot import %q: there is no such file", a.Path)
	default:
		return api.OnResolveResult{}, fmt.Errorf("cannot import %q: this version does not "+
			"have it; a new package needs `deploy`", a.Path)
	}
	r := api.OnResolveResult{Namespace: storedSpace, Path: name}
	if _, ok := slices.BinarySearch(b.c.Modules, name); ok {
		r.Path += moduleMark
	}
	if _, ok := slices.BinarySearch(b.c.Pure, name); ok {
		r.SideEffects = api.SideEffectsFalse
	}
	return r, nil
}

func (b *rebundler) has(name string) bool {
	_, ok := b.inputs[name]
	return ok
}

// find returns the input for an import that the importer did not have before, or "".
func (b *rebundler) find(importer, text string) string {
	if strings.HasPrefix(text, ".") {
		base := path.Join(path.Dir(importer), text)
		for _, stem := range []string{base, base + "/index", strings.TrimSuffix(base, ".js")} {
			for _, ext := range []string{"", ".tsx", ".ts", ".jsx", ".js", ".json"} {
				if b.has(stem + ext) {
					return stem + ext
				}
			}
		}
		return ""
	}
	if !b.inputs[importer].Own {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(b.inputs)) {
		if in := b.inputs[name]; in.Own && b.has(in.Imports[text]) {
			return in.Imports[text]
		}
	}
	return ""
}

func (b *rebundler) load(a api.OnLoadArgs) (api.OnLoadResult, error) {
	name := inputName(a.Path)
	in, ok := b.inputs[name]
	if !ok {
		in.Content = []byte(shimText(strings.TrimPrefix(name, shimPrefix)))
	}
	if !in.Own {
		in.Loader = cmp.Or(in.Loader, "js")
	}
	return b.c.loaded(name, in.Loader, in.Content)
}
