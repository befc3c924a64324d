package ops

import (
	"context"
	"encoding/json"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/admin/value"
)

// Bounds of one list of objects.
const (
	ObjectsDefault = 1000
	ObjectsMax     = 10_000
)

// MayCopy is part of a read-only request.
type MayCopy struct {
	// Copy allows reading a copy if the shard has no owner. The copy may lack the latest writes.
	Copy bool `json:"copy,omitempty"`
}

// AllowCopy lets a copy answer where there is no owner.
func (m *MayCopy) AllowCopy() { m.Copy = true }

// ObjectsRequest asks for the objects of a class that have something stored, in the order of their
// keys.
type ObjectsRequest struct {
	Class  string `json:"class"`
	Prefix string `json:"prefix,omitempty"`
	Limit  int    `json:"limit,omitempty"` // 0: ObjectsDefault
	Cursor string `json:"cursor,omitempty"`
	// AllClasses lists the objects of every class instead, even of those that no node serves.
	AllClasses bool `json:"all_classes,omitempty"`
	MayCopy
}

// Objects is the response to an ObjectsRequest.
type Objects struct {
	Objects []Object `json:"objects"`
	Cursor  string   `json:"cursor,omitempty"` // of the next page; empty: there is none
	Copied  int      `json:"copied,omitempty"` // shards that have no owner: a copy was read
	// Serving are the nodes that can run the class.
	Serving []string `json:"serving,omitempty"`
}

// Object names an object.
type Object struct {
	Object string `json:"object"` // Class/Key
	Key    string `json:"key"`
	// Summary is set only in the output of "objects --long".
	Summary *Summary `json:"summary,omitempty"`
}

// ObjectRequest asks about one object.
type ObjectRequest struct {
	Object string `json:"object"` // Class/Key
	MayCopy
}

// Inspection is what a cluster knows of one object without waking it.
type Inspection struct {
	Object  string     `json:"object"`
	Shard   uint32     `json:"shard"`
	Owner   *NodeInfo  `json:"owner"` // null: the shard has none, and a copy was read
	Token   uint64     `json:"token"`
	Copies  []NodeInfo `json:"copies"`
	Active  bool       `json:"active"`  // it is in memory
	Running []string   `json:"running"` // methods that run now

	// Facets lists those that store data, with their sizes. The other sizes exclude them.
	Facets []Facet `json:"facets,omitempty"`
	// FacetCursor is set if there are more: see InspectRequest.
	FacetCursor string `json:"facet_cursor,omitempty"`

	Keys  int   `json:"keys"`
	Bytes int64 `json:"bytes"` // of keys and values
	// Database is the size of its SQL database in bytes, 0 without one.
	Database     int64  `json:"database,omitempty"`
	Partial      bool   `json:"partial,omitempty"` // counting timed out; Keys and Bytes are too low
	Alarm        *Alarm `json:"alarm"`
	AlarmHeld    bool   `json:"alarm_held,omitempty"` // it does not fire until its import ends
	Unfinished   bool   `json:"unfinished,omitempty"` // an import has stored only a part
	StateVersion int    `json:"state_version"`
	Idempotent   int    `json:"idempotent"` // idempotency keys that it remembers
	// MoreIdempotent says that there were too many of those to count them all.
	MoreIdempotent bool `json:"more_idempotent,omitempty"`
	Sockets        int  `json:"sockets"`
	// LastError is the newest event that failed, if its owner remembers one.
	LastError *tail.Record `json:"last_error"`

	// WrittenBy is the version of its Worker that last wrote it, if that is known.
	WrittenBy string `json:"written_by_version,omitempty"`

	Rewound time.Time `json:"rewound,omitzero"` // when its last rewind has ended
	Closed  *Closed   `json:"closed,omitempty"`

	Run *InspectedRun `json:"run,omitempty"` // if the object is a run of a flow

	InspectedWork
}

// Closed is an object whose rewind has not ended. It does not run, and cannot be read.
type Closed struct {
	Object string `json:"object"`
	Moment string `json:"moment"`          // the source
	Undo   string `json:"undo,omitempty"`  // empty while its data is untouched
	Error  string `json:"error,omitempty"` // why the owner cannot finish
}

// Alarm is an object's alarm.
type Alarm struct {
	At       time.Time `json:"at"`           // what SetAlarm was given
	Due      time.Time `json:"due,omitzero"` // of the next try, after failures
	Failures int       `json:"failures,omitempty"`
	// Only a failed alarm has these. It was set aside, and does not fire by itself.
	FailedAt time.Time `json:"failed_at,omitzero"`
	Error    string    `json:"error,omitempty"`
}

// IsFailed reports whether the alarm was set aside.
func (a *Alarm) IsFailed() bool { return !a.FailedAt.IsZero() }

// StorageRequest asks for what an object has stored, in the order of its keys.
type StorageRequest struct {
	Object string     `json:"object"`
	Facet  FacetPath  `json:"facet,omitempty"`
	Prefix value.Text `json:"prefix,omitempty"`
	From   value.Text `json:"from,omitempty"`  // the first key; see Storage.Next
	Limit  int        `json:"limit,omitempty"` // 0: as many as fit into an answer
	MayCopy
}

// Storage is the response to a StorageRequest.
type Storage struct {
	Object  string  `json:"object"`
	Storage []Entry `json:"storage"`
	// Next is the first key of the next page, or nil after the last page.
	Next   *value.Text `json:"next,omitempty"`
	Copied bool        `json:"copied,omitempty"` // the shard has no owner: a copy was read
}

// Entry is one key and its value.
type Entry struct {
	Key   value.Text  `json:"key"`
	Value value.Value `json:"value"`
}

// PagesRequest asks for the pages of an object's database, starting at From. See package pagefile
// for the names.
type PagesRequest struct {
	Object string    `json:"object"`
	Facet  FacetPath `json:"facet,omitempty"`
	From   []byte    `json:"from,omitempty"`
	Bytes  int       `json:"bytes,omitempty"` // soft size limit; 0: as many as fit
	// Hold asks for a view if there are more pages. View is that of an earlier response: the pages
	// are read as they were then. If it has ended, the request fails with transport.CodeGone.
	Hold bool   `json:"hold,omitempty"`
	View string `json:"view,omitempty"`
	MayCopy
}

// Pages is the response to a PagesRequest.
type Pages struct {
	// Head changes whenever the database does. It is null if there is no database.
	Head   []byte `json:"head"`
	Pages  []Page `json:"pages"`
	Next   []byte `json:"next,omitempty"`   // the first unread page; nil if there is none
	View   string `json:"view,omitempty"`   // see PagesRequest
	Copied bool   `json:"copied,omitempty"` // the shard has no owner: a copy was read
	// FacetDatabases says that facets below have databases too. Only the first response sets it.
	FacetDatabases bool `json:"facet_databases,omitempty"`
}

// Page is a page of a database as it is stored.
type Page struct {
	Name  []byte `json:"name"`
	Value []byte `json:"value"`
}

// TablesRequest asks for the tables of an object's database, and for rows of one of them.
type TablesRequest struct {
	Object string    `json:"object"`
	Facet  FacetPath `json:"facet,omitempty"`
	Table  string    `json:"table,omitempty"`  // empty: the first one
	Offset int       `json:"offset,omitempty"` // rows to skip
	Limit  int       `json:"limit,omitempty"`  // 0: as many as allowed
	MayCopy
}

// Tables is the response to a TablesRequest.
type Tables struct {
	Tables  []string            `json:"tables"` // and views, by name
	Table   string              `json:"table"`  // the source of Rows; empty: there is none
	Columns []string            `json:"columns"`
	Rows    [][]json.RawMessage `json:"rows"` // in the form of an export
	More    bool                `json:"more,omitempty"`
	Cut     bool                `json:"cut,omitempty"`    // long values were truncated
	Copied  bool                `json:"copied,omitempty"` // the shard has no owner: a copy was read
}

// CallRequest asks to call a method of an object for an operator.
type CallRequest struct {
	Object   string          `json:"object"` // Class/Key
	Method   string          `json:"method"`
	Argument json.RawMessage `json:"argument,omitempty"`
}

// CallAnswer says how the call ended.
type CallAnswer struct {
	Result json.RawMessage `json:"result"` // null if there is none
	// Outcome is ran, may-have-run or did-not-run.
	Outcome string `json:"outcome"`
	Error   string `json:"error,omitempty"`
	App     string `json:"app,omitempty"`  // the class's own code of the error
	Code    string `json:"code,omitempty"` // names the actor.Code of the error
}

// Eviction says whether an object was in memory, and has been evicted.
type Eviction struct {
	Evicted bool `json:"evicted"`
}

// Objects returns one page of the objects of a class.
func (c *Client) Objects(ctx context.Context, q ObjectsRequest) (*Objects, error) {
	return askJSON[Objects](ctx, c, "objects", &q)
}

// Inspect returns what the cluster knows of the object Class/Key.
func (c *Client) Inspect(ctx context.Context, object string) (*Inspection, error) {
	return askJSON[Inspection](ctx, c, "inspect", &ObjectRequest{Object: object})
}

// Storage returns one page of an object's keys and values.
func (c *Client) Storage(ctx context.Context, q StorageRequest) (*Storage, error) {
	return askJSON[Storage](ctx, c, "storage", &q)
}

// Pages returns pages of an object's database.
func (c *Client) Pages(ctx context.Context, q PagesRequest) (*Pages, error) {
	return askJSON[Pages](ctx, c, "pages", &q)
}

// ScriptClasses returns the classes that a node serves for Workers.
func (c *Client) ScriptClasses(ctx context.Context) (names []string, _ error) {
	return c.listClasses(ctx, true)
}

// ListClasses returns all classes that a node describes.
func (c *Client) ListClasses(ctx context.Context) ([]string, error) {
	return c.listClasses(ctx, false)
}

func (c *Client) listClasses(ctx context.Context, onlyScripts bool) (names []string, _ error) {
	all, err := askJSON[struct {
		Classes []struct {
			Class  string `json:"class"`
			Script bool   `json:"script"`
		} `json:"classes"`
	}](ctx, c, "classes", struct{}{})
	if err != nil {
		return nil, err
	}
	for _, c := range all.Classes {
		if c.Script || !onlyScripts {
			names = append(names, c.Class)
		}
	}
	return names, nil
}
