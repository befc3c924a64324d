package deploy

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// The stored form of a version on V8.
const (
	// v8Guard precedes the stored code. decodeCode cuts it off by its length, so it never changes.
	v8Guard = `import "this version runs on V8, which needs Ringfence 0.4.0";`
	// wasmPrefix precedes the name of a WebAssembly module among the files of manifestAssets. No
	// such asset is served, because every path begins with a slash.
	wasmPrefix = "wasm:"
)

// maxWasmBytes limits a version's WebAssembly modules together. Each process keeps them in memory.
const maxWasmBytes = MaxFile

func (u *Upload) checkEngine() error {
	total := 0
	for _, module := range u.Wasm {
		total += len(module)
	}
	switch {
	case len(u.Wasm) > 0 && u.Engine == program.QuickJS:
		return errors.New("it has WebAssembly modules, which QuickJS cannot run; use --engine v8")
	case total > maxWasmBytes:
		return fmt.Errorf("its WebAssembly modules have %d bytes, and at most %d MiB are allowed; "+
			"build them for size, or move some to another Worker", total, maxWasmBytes>>20)
	}
	return plan.CheckEngine(u.Engine)
}

// encodeCode returns the code as it is stored.
func (u *Upload) encodeCode() []byte {
	if u.Engine == program.V8 {
		return slices.Concat([]byte(v8Guard), u.Code)
	}
	return u.Code
}

func (m *manifest) decodeCode(stored []byte) []byte {
	if m.Engine == program.V8 {
		return stored[min(len(v8Guard), len(stored)):]
	}
	return stored
}

// addEngine adds the engine and the modules of u to a manifest that has its assets. QuickJS leaves
// no trace.
func (p *packed) addEngine(m *manifest, u *Upload) {
	if u.Engine == program.V8 {
		m.Engine = program.V8
	}
	for name, module := range u.Wasm {
		if m.Assets == nil {
			m.Assets = &manifestAssets{Files: map[string]string{}}
		}
		m.Assets.Files[wasmPrefix+name] = p.add(module)
	}
}

// splitAssets returns the real assets, and the hashes of the WebAssembly modules by their names.
func (m *manifest) splitAssets() (_ *manifestAssets, wasm map[string]string) {
	if m.Engine != program.V8 || m.Assets == nil {
		return m.Assets, nil
	}
	assets := *m.Assets
	assets.Files, wasm = map[string]string{}, map[string]string{}
	for path, hash := range m.Assets.Files {
		if name, ok := strings.CutPrefix(path, wasmPrefix); ok {
			wasm[name] = hash
		} else {
			assets.Files[path] = hash
		}
	}
	if len(wasm) > 0 && reflect.DeepEqual(assets, manifestAssets{Files: map[string]string{}}) {
		return nil, wasm
	}
	return &assets, wasm
}
