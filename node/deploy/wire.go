package deploy

import (
	"reflect"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport"
)

// The requests. Any node takes them, and package access says from whom. The body is a request, the
// answer a response, both in msgpack under the names in the tags.
const (
	// For processes that run code.
	requestTable = "workers.table" // Revision, Fresh, Report → Table, unless it has that Revision
	requestFile  = "workers.file"  // Hash, Part → Data, Size
	// For operators. Each may be repeated, and may arrive late.
	requestList     = "workers.list"     // → Table without secrets, Reports without errors
	requestMembers  = "workers.members"  // WithV8, WithLoaders → Members
	requestPut      = "workers.put"      // Hash, Size, Part, Data, Long → Complete
	requestAnnounce = "workers.announce" // Change → Pending without secrets
	requestProgress = "workers.progress" // ID → Reports, Announced
	requestRuns     = "workers.runs"     // ID → Runs, unless the replay continues
	requestSwitch   = "workers.switch"   // ID → Number
	requestAbort    = "workers.abort"    // ID → Number, if it is too late
	requestCompat   = "workers.compat"   // Worker → Date, Flags of its stable version
	requestReserve  = "workers.reserve"  // Worker, Reserve
	requestPurge    = "workers.purge"    // Worker → Unheard
	requestRemove   = "workers.remove"   // Worker → Removal, or with Deletes → Complete
	// Between nodes: → Members, with this one alone. It also makes the node ask for the table now.
	requestHere = "workers.here"
)

type request struct {
	// Name is set only between nodes, for the object's owner.
	Name string `json:"name,omitempty"`
	// Scope is set in the same way, if the sender is a deployer.
	Scope *plan.Scope `json:"scope,omitempty"`

	Revision uint64       `json:"revision,omitempty"`
	Fresh    bool         `json:"fresh,omitempty"` // see Follower.Refresh
	Report   *plan.Report `json:"report,omitempty"`
	// Changes allows a Table without the Workers that are as in Revision. Brief asks for a list as
	// plan.Table.Brief returns it for Worker.
	Changes bool `json:"changes,omitempty"`
	Brief   bool `json:"brief,omitempty"`
	// Doubted is for requestHere: see Service.Doubt.
	Doubted []string `json:"doubted,omitempty"`
	// EmailDomains are those for which the sender of a Report takes mail.
	EmailDomains []string `json:"email_domains,omitempty"`
	// Traffic comes with a Report. WithTraffic adds the sum to a list.
	Traffic     *Traffic  `json:"traffic,omitempty"`
	WithTraffic bool      `json:"with_traffic,omitempty"`
	Progress    *progress `json:"progress,omitempty"` // comes with a Report
	// WithV8 makes the members look for Node.js.
	WithV8 bool `json:"with_v8,omitempty"`
	// WithLoaders makes them check whether they can run loaded code.
	WithLoaders bool `json:"with_loaders,omitempty"`

	Hash string `json:"hash,omitempty"`
	Size int    `json:"size,omitempty"`
	Part int    `json:"part,omitempty"` // in a put, askOnly or the part's number
	Data []byte `json:"data,omitempty"`
	Long bool   `json:"long,omitempty"` // a put holds the file for longHoldTime

	Change *plan.Change `json:"change,omitempty"`
	ID     string       `json:"id,omitempty"`
	Worker string       `json:"worker,omitempty"`
	// Reserve is for plan.Table.Reserve. Without it, the Worker's reservations end.
	Reserve *plan.Code `json:"reserve,omitempty"`
	// Deletes continues a removal that a deployment has begun.
	Deletes bool `json:"deletes,omitempty"`
	// Preview is Options.Preview.
	Preview bool `json:"preview,omitempty"`

	previousRequest
}

// askOnly in place of a part only asks whether a file is complete.
const askOnly = -1

type response struct {
	Node string `json:"node,omitempty"` // the ID of the node that has made the response

	Table   *plan.Table   `json:"table,omitempty"`
	Reports []plan.Report `json:"reports,omitempty"`
	Members []member      `json:"members,omitempty"`
	// Unchanged are the Workers that Table leaves out: see request.Changes.
	Unchanged []string `json:"unchanged,omitempty"`
	// Unheard are the members that may be alive, and have not reported. Their Reports are empty.
	Unheard []string `json:"unheard,omitempty"`
	Traffic *Traffic `json:"traffic,omitempty"`
	// Progress is the sum over all processes.
	Progress *progress `json:"progress,omitempty"`

	Data     []byte `json:"data,omitempty"`
	Size     int    `json:"size,omitempty"`
	Complete bool   `json:"complete,omitempty"`

	Warnings []string `json:"warnings,omitempty"` // of an upload

	Pending   *plan.Pending `json:"pending,omitempty"`
	Announced bool          `json:"announced,omitempty"`
	Number    uint64        `json:"number,omitempty"`
	Queued    bool          `json:"queued,omitempty"` // in place of Pending: see plan.ErrQueued

	// EmailDomains are those for which a process of Reports takes mail.
	EmailDomains []string `json:"email_domains,omitempty"`

	Date  string   `json:"compatibility_date,omitempty"`
	Flags []string `json:"compatibility_flags,omitempty"`

	Switched *switched `json:"switched,omitempty"` // unless the switch was repeated

	Removal *plan.Removal `json:"removal,omitempty"`
	Runs    *RunVerdict   `json:"runs,omitempty"`

	previousResponse
}

// switched describes a deployment for the log.
type switched struct {
	Kind   string `json:"kind"`
	Worker string `json:"worker"`
}

// member is what a node can do.
type member struct {
	Node     string   `json:"node"`
	Addr     string   `json:"addr"`
	Silent   bool     `json:"silent,omitempty"`
	Workers  bool     `json:"workers,omitempty"`
	Dev      bool     `json:"dev,omitempty"`      // `dev` runs it
	ACME     bool     `json:"acme,omitempty"`     // it orders certificates
	AI       bool     `json:"ai,omitempty"`       // env.AI has a server there
	Relay    bool     `json:"relay,omitempty"`    // send_email has a relay there
	NoV8     string   `json:"no_v8,omitempty"`    // why it cannot run V8, if it was asked
	Console  string   `json:"console,omitempty"`  // its URL on the web port
	Web      string   `json:"web,omitempty"`      // a URL of its web port
	Classes  []string `json:"classes,omitempty"`  // in Go
	Reserved []string `json:"reserved,omitempty"` // other names of classes that it uses

	Loaders   bool   `json:"loaders,omitempty"`    // its release has Worker loaders
	NoLoaders string `json:"no_loaders,omitempty"` // why it refuses them, if it was asked

	previousMember
}

func decode[T any](b []byte) (*T, error) {
	if err := transport.ValidateFor(reflect.TypeFor[T](), false, b); err != nil {
		return nil, err
	}
	v := new(T)
	return v, actor.Unmarshal(b, v)
}
