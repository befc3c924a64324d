package hook

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/netip"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/redact"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/egress"
	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/web"
	"github.com/ringfence/ringfence/transport/web/drain"
	"github.com/ringfence/ringfence/transport/web/location"
)

// Import is the package that sets Workers.
const Import = "github.com/ringfence/ringfence/cmd/workers"

// ErrNotLinked is the error for all that needs Workers, if it is nil.
var ErrNotLinked = errors.New(`this program cannot run Workers; add import _ "` + Import +
	`" to its main package`)

// Workers is nil unless the program imports cmd/workers.
var Workers interface {
	// CheckNodeJS returns an error unless the program at a path can run V8.
	CheckNodeJS(path string) error
	// Name returns the name of a project's Worker.
	Name(Project) (string, error)
	// ReadOutline reads a project's configuration.
	ReadOutline(Project) (*Outline, error)
	// Build bundles a project, and loads the result once. It returns a Built also with an error.
	// last is the Built before, or nil: work whose inputs are as they were then is not repeated.
	Build(ctx context.Context, p Project, last *Built) (*Built, error)
	// ReadSecrets returns the local secrets of a project, which `dev` uses.
	ReadSecrets(Project) (map[string]string, error)
	// Start makes the engine of a node or gateway.
	Start(Config) Process
	// CheckStores returns warnings about the stores of a project that has just been deployed.
	CheckStores(context.Context, *client.Client, *Outline) []string
	// Migrate applies the pending migrations of a project's D1 databases, and prints their names.
	Migrate(context.Context, *client.Client, *Outline, io.Writer) error
}

// Project says which project to read, and for what. Its first fields are those of wrangler.Options.
type Project struct {
	Dir, Config, Env string
	Dev              bool
	Data             string
	Output           io.Writer
	Auxiliary        bool

	Preview string   // that of --name
	Entry   *Project // of an auxiliary Worker in a preview

	Engine program.Engine // that of --engine
	// Deployed has the engines that the Workers keep without Engine, and the stores that their
	// bindings keep. It may be nil.
	Deployed *plan.Table
	NodeJS   string // that of --nodejs
}

// Outline relates a Worker to others. Its fields are those of wrangler.Outline.
type Outline struct {
	Worker    string
	Bindings  map[string]string
	External  []binding.Binding
	Auxiliary []string
	Databases []binding.Database
	Classes   []string
	Account   string
	SourceDir string
	Skipped   []binding.Binding
	Preview   string
}

// Built is a project after a build.
type Built struct {
	Outline *Outline          // nil after an error in the configuration
	Upload  *deploy.Upload    // nil after an error
	Secrets map[string]string // only for Project.Dev
	// LoadErr is what the code has thrown when it was loaded here. It is no error of Build: the
	// code may need secrets that only the cluster has, whose nodes load it again. Without a
	// cluster, report it.
	LoadErr error
	// NoV8 says why this machine has not tried to load code for V8.
	NoV8 error
	// SelectsV8 says that a WebAssembly module has chosen the engine, which the Worker did not
	// have.
	SelectsV8 bool
	// CheckSecrets returns a dry run's warnings about the local secrets. It is nil for Project.Dev,
	// and after an error.
	CheckSecrets func(context.Context) []string
	// Load is set for Project.Dev, where Build loads nothing, so that a change answers sooner. It
	// prints what the code logs at its top level, and returns further Lacks.
	Load     func(context.Context) []binding.Lack
	Warnings []string
	// Lacks has all that the project asks for and does not get: the bindings of Upload.Missing, and
	// also triggers and handlers.
	Lacks []binding.Lack
	// FindUnsupported searches the project for missing bindings and APIs. After an error, the list
	// is incomplete.
	FindUnsupported func(context.Context) ([]Use, error)
	// Files and Trees are what the result depends on: files, and directories with all in them.
	Files, Trees []string

	// CommandState and CommandErr are those of the last run of build.command.
	CommandState string
	CommandErr   error
	Cache        any // the bundler's
}

// Use is a place where a project names something that Ringfence lacks: see wrangler.Use.
type Use struct {
	Place string `json:"place"`
	Name  string `json:"name"`
}

// Config is that of a process with --workers.
type Config struct {
	Memory     int     // of an isolate, in bytes; 0: the default
	Budget     int     // of the process, in bytes; 0: the default
	Parent     Process // for a preview: the engine whose budget it shares
	ShowErrors bool    // in the pages, and with the secrets that they have; for `dev`
	Dev        bool    // cron triggers fire only by request
	SkipCopied bool    // a queue that is copied from a cluster delivers none of its old messages
	Replays    bool    // each run of a workflow replays after each step; for `dev --replay`
	NoTriggers bool    // no workflow, queue consumer or cron trigger runs; for `runs check`
	FetchAllow *egress.Rules
	// LocalSockets lets TCP sockets reach private addresses without FetchAllow; for `dev`.
	LocalSockets bool
	AI           *program.AIServer                  // nil: none
	Proxies      []netip.Prefix                     // --trusted-proxies
	ProxyHeaders []string                           // --proxy-headers
	Locate       func(netip.Addr) location.Location // --geoip; nil: none
	NodeJS       string                             // empty: node on the PATH
	Logger       *slog.Logger
	Secrets      *redact.Secrets // the engine adds those of its Workers; nil hides nothing
	// Offline, if not nil, lets no request out. It is for the check before a deployment.
	Offline Offline
	// PreviewDatabases keeps Hyperdrive bindings from their real databases; for the editor.
	PreviewDatabases bool
	// Unconfined lets loaded code run where no sandbox is possible; for `dev`. With a Parent, the
	// parent's setting counts.
	Unconfined bool

	EmailRelay   email.Relay // nil: none
	EmailDomains email.Domains
	EmailBounces string                  // the address of --email-bounces, or ""
	EmailStatus  func() ops.WorkersEmail // may be nil
}

// Offline learns what code has asked for. Its methods are those of js.Offline.
type Offline interface {
	NoteRequest()
	NoteSecret(name string)
}

// Replay is what the replay of a stored run has found. Its fields are those of traits.Replay.
type Replay struct {
	Active, WasStuck bool
	Version          int
	Step, Problem    string
	Warnings         []string
	Renamed          string
}

// Node is what Cloudflare's API needs of a wiring.Node. Every command can reach this package's
// types, and with the node's own type each would compile the generic types within it again.
type Node interface {
	LocalAddr() string
	Client() *client.Client
	Tokens() *tokens.Service
	Uploads() *vault.Client
}

// Process is the engine of a node or gateway.
type Process interface {
	deploy.Bundler
	Follower() *deploy.Follower
	// Classes returns the classes of the stores, and the one that serves those of all Workers.
	Classes() []actor.Class
	// Node gives the engine its node's client and tail, for requests that have no web port. Call it
	// before the node runs.
	Node(c *client.Client, events *tail.Hub)
	// AvoidCluster keeps TCP sockets away from a further cluster, that of `dev --from`. c may be nil.
	AvoidCluster(c *client.Client)
	// SetClockCheck keeps the stores from deleting expired data while isFar reports true.
	SetClockCheck(isFar func() bool)
	// SetUpgradeCheck keeps objects from storing what only this release reads, while check fails.
	SetUpgradeCheck(check func() error)
	// Web adds the Workers to the configuration of a web port, whose Pages are set already.
	// events is the node's tail, or nil in a gateway. d may be nil.
	Web(c *web.Config, events *tail.Hub, d *drain.Drain)
	// ServeWrangler returns the handler of Cloudflare's API, for the paths below /client/v4/.
	ServeWrangler(Node) (_ http.Handler, stop func())
	// Relay sends the records of a gateway to the nodes until ctx ends, and then what is left.
	Relay(ctx context.Context, s ops.Sender)
	// CheckRecipient and ReceiveEmail implement mail.Workers.
	CheckRecipient(ctx context.Context, address string) error
	ReceiveEmail(context.Context, email.Incoming) error
	// ReplayRun replays the copy of a workflow's run with the deployed code, and begins no step.
	ReplayRun(ctx context.Context, id actor.ID, storage map[string][]byte) Replay
	// Requests returns how many requests to Workers have not ended, even if they have responded.
	Requests() int
	Close()
}
