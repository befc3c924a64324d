package deploy

import (
	"encoding/json"
	"maps"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/compat"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Upload is a bundled project with its files.
type Upload struct {
	Worker string
	Code   []byte // one ES module
	Map    []byte // its source map; nil: none
	// Engine runs the version. Empty means V8 if there is Wasm, and otherwise keeps the Worker's.
	Engine program.Engine
	// Wasm has the WebAssembly modules, by the names under which Code imports them. They need V8.
	Wasm map[string][]byte

	Vars     map[string]json.RawMessage
	Required []string          // the secrets that must be set
	Bindings map[string]string // class_name by the name in env
	Missing  map[string]string // the kind of each binding that is not supported, by its name in env
	External []binding.Binding // the bindings to targets outside the Worker
	Local    []binding.Binding // the bindings that each process provides by itself
	// Preview is the name from `deploy --name`. The bindings are then those of binding.Preview.
	Preview string
	// PrefersPrivate says that the project asks for no address. It is not part of the version.
	PrefersPrivate bool
	// WorkersDev says whether the project asks for its own host. It is not part of the version.
	WorkersDev plan.WorkersDev
	// Routes are the project's, for plan.ParseRoute. They are not part of the version.
	Routes []string
	// RoutesOf names the Worker of the top level, if an environment inherits Routes from it.
	RoutesOf string
	// EmailAddresses are the project's; nil keeps the Worker's. They are not part of the version.
	EmailAddresses []string
	// MaxDelay is that of a deferred code_update_strategy, or 0. It is not part of the version.
	MaxDelay time.Duration
	// HasStrategy says that the project has that key, so that a MaxDelay of 0 is its choice.
	HasStrategy bool

	// A project has Migrations or Declared, not both.
	Migrations []plan.Migration
	Declared   map[string]plan.Declared // `exports`, by class

	Assets *Assets       // nil: none
	CPU    time.Duration // limits.cpu_ms; 0: the default
	Compat compat.Settings

	// Exports is what the program has shown when it was loaded: see Trial.
	Exports program.Exports
	// ExportNames are all names that Code exports, including "default". Empty means unknown.
	ExportNames []string
	Sources     *Sources // nil: the version cannot be edited

	reopened *manifest // see Reopen
}

// Assets are the static files of a Worker. The strings are those of program.Assets.
type Assets struct {
	Binding          string
	NotFoundHandling string
	HTMLHandling     string
	RunWorkerFirst   []string
	Files            map[string][]byte   // by the path from "/" on
	Rules            *program.AssetRules // nil: none
	// Stored has further files by their paths, whose contents the cluster has already.
	Stored map[string]StoredFile
}

// Sources is all that is needed to bundle a version again, without the project's directory.
type Sources struct {
	Entry    string           `json:"entry"`               // a key of Inputs
	Inputs   map[string]Input `json:"inputs"`              // by the path in the project
	ReadOnly bool             `json:"read_only,omitempty"` // the inputs are the output of a build
	// Options belong to the bundler: define, tsconfig and the like.
	Options json.RawMessage `json:"options,omitempty"`
	// Project has the project's own content of each file that the editor has changed since, in any
	// number of deployments. It is nil for a file that the editor has added.
	Project map[string][]byte `json:"project,omitempty"`
}

// Input is a file that went into a bundle.
type Input struct {
	Content []byte            `json:"content"`
	Loader  string            `json:"loader,omitempty"`  // js, ts, text, binary, …
	Imports map[string]string `json:"imports,omitempty"` // keys of Inputs, by specifier
	Own     bool              `json:"own,omitempty"`     // of the project, not of a package
}

// Trial returns a Program that can be loaded, to learn u.Exports. It cannot serve objects.
func (u *Upload) Trial() *program.Program {
	p := &program.Program{Worker: u.Worker, Version: "trial", Code: u.Code, Map: u.Map,
		Vars: u.Vars, Compat: u.Compat, External: u.External, Bindings: map[string]string{},
		Classes: map[string]program.Class{}, Missing: u.Missing, CPU: u.CPU, Local: u.Local}
	p.Created, p.Engine, p.Wasm = time.Now(), u.Engine, u.Wasm
	maps.Copy(p.Bindings, u.Bindings)
	for _, b := range u.External {
		if b.Kind == binding.Object { // the top level of the code may make IDs
			p.Bindings[b.Name] = b.Export
		}
	}
	for _, class := range p.Bindings {
		p.Classes[class] = program.Class{Secret: make([]byte, 32)}
	}
	if a := u.Assets; a != nil {
		p.Assets = &program.Assets{Binding: a.Binding}
	}
	return p
}
