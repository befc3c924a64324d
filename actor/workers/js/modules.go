package js

import (
	"bytes"
	"embed"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/program"
)

//go:embed runtime/*.js runtime/modules/*.js
var sources embed.FS

// The names of modules, as stacks show them.
const (
	bundleName    = "worker.js"
	runtimePrefix = "ringfence:"
)

var runtimeModules = sync.OnceValue(func() map[string]*engine.Module {
	all := map[string]*engine.Module{}
	_ = fs.WalkDir(sources, "runtime", func(file string, _ fs.DirEntry, _ error) error {
		if source, err := sources.ReadFile(file); err == nil { // otherwise it is a directory
			name := strings.TrimPrefix(file, "runtime/")
			all[name] = &engine.Module{Name: runtimePrefix + name, Source: source}
		}
		return nil
	})
	for name, f := range facades {
		all[moduleFile("node:"+name)] = f.module(name)
	}
	return all
})

// moduleFile returns the name of a built-in module within the runtime. A facade has no file, and
// must not hide the one that implements it.
func moduleFile(module string) string {
	file := "modules/" + strings.NewReplacer(":", "-", "/", "-").Replace(module)
	if _, ok := facades[strings.TrimPrefix(module, "node:")]; ok {
		return file + ".exports.js"
	}
	return file + ".js"
}

func runtimeModule(name string) *engine.Module { return runtimeModules()[name] }

// findModule implements engine.Config.Module. It lets a bundle import only the built-in modules.
// The bundler has resolved all names but the computed ones, which may lack "node:".
func findModule(from, name string) *engine.Module {
	if slices.Contains(program.Builtin, name) {
		return runtimeModule(moduleFile(name))
	}
	if own, ok := strings.CutPrefix(from, runtimePrefix); ok {
		return runtimeModule(path.Join(path.Dir(own), name))
	}
	if slices.Contains(program.Builtin, "node:"+name) {
		return runtimeModule(moduleFile("node:" + name))
	}
	return nil
}

func (v *version) nameVersion(engine.Args) (any, error) {
	return "the Worker " + v.Worker + " (version " + v.Version + ")", nil
}

// listModules returns the modules that the code may ask for while it runs.
func listModules(engine.Args) (any, error) {
	names := slices.DeleteFunc(slices.Clone(program.Builtin), func(name string) bool {
		return strings.HasPrefix(name, "node:internal/")
	})
	return strings.Join(names, " "), nil
}

// readBundle returns the code, which node:fs shows as a file.
func (v *version) readBundle(engine.Args) (any, error) { return v.Code, nil }

// preparesStacks reports whether the code may set Error.prepareStackTrace.
func (v *version) preparesStacks(engine.Args) (any, error) {
	return bytes.Contains(v.Code, []byte("prepareStackTrace")), nil
}

// configuration returns the arguments of configure in runtime/env.js.
func (v *version) configuration(cfg *Config) []any {
	var vars, secrets, bindings, missing []any
	for _, name := range slices.Sorted(maps.Keys(v.Vars)) {
		vars = append(vars, []any{name, string(v.Vars[name])})
	}
	for _, name := range slices.Sorted(maps.Keys(v.Secrets)) {
		secrets = append(secrets, []any{name, v.Secrets[name]})
	}
	for _, name := range slices.Sorted(maps.Keys(v.Bindings)) {
		class := v.Bindings[name]
		bindings = append(bindings, []any{name, class, v.Classes[class].IsGo()})
	}
	for _, name := range slices.Sorted(maps.Keys(v.Missing)) {
		missing = append(missing, []any{name, v.Missing[name]})
	}
	assets := ""
	if v.Assets != nil {
		assets = v.Assets.Binding
	}
	external := append(v.listExternal(), v.listLocal(cfg.EmailRelay != nil)...)
	external = append(external, v.listLoaded()...)
	for _, name := range v.Omitted {
		external = append(external, []any{name, "omitted", v.Worker})
	}
	return []any{vars, secrets, bindings, missing, timeIsVirtual(), assets, external,
		cfg.Offline != nil}
}

// timeIsVirtual reports whether Go's clock is not the engine's, as in a test with package synctest.
func timeIsVirtual() bool {
	var tv syscall.Timeval
	return syscall.Gettimeofday(&tv) == nil && time.Since(time.Unix(0, tv.Nano())).Abs() > time.Hour
}
