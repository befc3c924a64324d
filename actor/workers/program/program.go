package program

import (
	"context"
	"encoding/json"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/compat"
)

// Program is one version of a Worker, with all that an isolate needs to load it. It never changes:
// other code or another secret make another Program.
type Program struct {
	Worker, Version string
	Created         time.Time // when the version was first deployed
	// Code is one ES module. It imports only the modules that Builtin names.
	Code []byte
	Map  []byte // the source map of Code; nil: none

	Vars     map[string]json.RawMessage
	Secrets  map[string]string
	Omitted  []string          // secrets without a value, which throw when they are read
	Bindings map[string]string // the name of a class in the cluster, by its name in env
	Classes  map[string]Class  // those that are bound or served, by their names in the cluster
	Missing  map[string]string // the kind of each binding that is not supported, by its name in env
	Assets   *Assets           // nil: none
	CPU      time.Duration     // the limit of one step; 0: the default
	Compat   compat.Settings
	// External are the bindings to targets outside the Worker. One to a class is also in Bindings,
	// unless that class is not deployed.
	External []binding.Binding
	// Local are the bindings that each process provides by itself.
	Local []binding.Binding

	Engine Engine
	// Wasm has the WebAssembly modules that Code imports, by the names in its imports. The default
	// export of each is a WebAssembly.Module. Only V8 has them.
	Wasm map[string][]byte

	// Loaded is the runtime's record of code that a loader has got, and nil for deployed code. Code
	// then has the sources of all modules, which only the sandbox may parse.
	Loaded any `json:"-"`
}

// DefaultCPU is the limit of one step for a Program without one of its own.
const DefaultCPU = 30 * time.Second

// Engine names a JavaScript engine. The empty name means QuickJS.
type Engine string

// The engines.
const (
	QuickJS Engine = "quickjs" // within the process
	V8      Engine = "v8"      // in child processes of Node.js
	// Sandbox is QuickJS in a confined child process. Only loaded code runs there.
	Sandbox Engine = "sandbox"
)

// Class is a class of objects.
type Class struct {
	Export string // its name in Code; empty for a Go class, and for that of another Worker
	Secret []byte // makes the text of its IDs
	Worker string // the other Worker that exports it, if any
	OldIDs bool   // objects were imported with their IDs from Cloudflare
}

// OldIDKey is the storage key under which the object #DIGITS records an ID from Cloudflare. Its
// value is the key of the object with the data: the same one, or a name. It is not UTF-8, so
// JavaScript cannot use it, and it sorts after all keys of JavaScript.
const OldIDKey = "\xffid"

// AlarmChainKey is the storage key of the record with which an alarm ends mail loops. Like
// OldIDKey, it is out of JavaScript's reach.
const AlarmChainKey = "\xffmail"

// EmptyKey is the storage key that stands for JavaScript's empty one, which storage cannot have.
const EmptyKey = "\xff"

// IsGo reports whether the class is written in Go.
func (c Class) IsGo() bool { return c.Export == "" && c.Worker == "" }

// Assets are the static files of a Worker. The strings have the values of a Wrangler file.
type Assets struct {
	Binding          string // its name in env; empty: none
	NotFoundHandling string
	HTMLHandling     string
	RunWorkerFirst   []string          // patterns of paths; true in the file is "/*"
	Files            map[string]string // the SHA-256 in hexadecimal, by the path from "/" on
	Rules            *AssetRules       // nil: none
}

// PagesHandling is the HTMLHandling of a Pages project. It differs from the default in details.
const PagesHandling = "pages"

// Source says which Program runs an object. It is safe for concurrent use.
type Source interface {
	// Serves reports whether a Worker has a class. Until the first table is read, any class may be
	// one. It does not block.
	Serves(class string) bool
	// Classes returns the names of those classes, sorted. It does not block.
	Classes() []string
	// Refresh reads the table anew. When it returns nil, ForObject answers from a table that is at
	// least as new as any that existed when it was called.
	Refresh(ctx context.Context) error
	// ForObject returns the Program that an object must run now, or nil if no Worker has its class.
	// It returns the same pointer until the Program changes. It does not block.
	ForObject(id actor.ID) *Program
	// File returns the content of an asset by its hash.
	File(ctx context.Context, hash string) ([]byte, error)
}

// Exports is what a Program has shown when it was loaded.
type Exports struct {
	Classes  []string // the names of the exported functions and classes, sorted
	Handlers []string // the handlers of the default export, such as fetch, sorted; nil if unknown
}
