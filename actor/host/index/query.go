package index

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
)

// How many entries a page has.
const (
	DefaultLimit = 100
	MaxLimit     = 1000
)

// RequestFind names the request that asks a node for the entries in its shards. Its bodies are a
// Request and an Answer, in msgpack.
const RequestFind = "find"

// Request is an actor.Query as nodes get it.
type Request struct {
	Class   string `msgpack:"class"`
	Index   string `msgpack:"index"`
	From    []byte `msgpack:"from,omitempty"` // see EncodeBy; empty: open
	To      []byte `msgpack:"to,omitempty"`
	Reverse bool   `msgpack:"reverse,omitempty"`
	Limit   int    `msgpack:"limit"`
	After   string `msgpack:"after,omitempty"`

	Skip []uint32 `msgpack:"skip,omitempty"` // shards that the sender has, in ascending order
	Via  string   `msgpack:"via,omitempty"`  // the object that asks, as Class/Key
	// Anonymous: the caller is a user who has not logged in. A transport.Request cannot say so.
	Anonymous bool `msgpack:"anonymous,omitempty"`
	// FromGateway: the request's connection has a gateway's certificate. The receiver sets it.
	FromGateway bool `msgpack:"-"`
}

// NewRequest checks a query.
func NewRequest(q actor.Query) (*Request, *actor.Error) {
	r := &Request{Class: q.Class, Index: q.Index, Reverse: q.Reverse, After: q.After,
		Limit: cmp.Or(q.Limit, DefaultLimit)}
	var err error
	if q.From != nil {
		if r.From, err = EncodeBy(q.From); err != nil {
			return nil, bad("Query.From: %v", err)
		}
	}
	if q.To != nil {
		if r.To, err = EncodeBy(q.To); err != nil {
			return nil, bad("Query.To: %v", err)
		}
	}
	return r, r.Check()
}

// Query undoes NewRequest.
func (r *Request) Query() actor.Query {
	return actor.Query{Class: r.Class, Index: r.Index, From: DecodeBy(r.From), To: DecodeBy(r.To),
		Reverse: r.Reverse, Limit: r.Limit, After: r.After}
}

// Check says what is wrong with a request. The other methods need a request that has passed it.
func (r *Request) Check() *actor.Error {
	if r.Class == "" {
		return bad("Query.Class is empty; name the class whose objects call SetIndex")
	}
	if err := hosting.ValidateClass(r.Class); err != nil {
		return bad("Query.Class: %v", err)
	}
	if err := CheckName(r.Index); err != nil {
		return bad("Query.Index: %v", err)
	}
	if r.Limit < 1 || r.Limit > MaxLimit {
		return bad("Query.Limit is %d; want 1 to 1,000, or 0 for %d", r.Limit, DefaultLimit)
	}
	for _, by := range [][]byte{r.From, r.To} {
		if len(by) > 0 && DecodeBy(by) == nil {
			return bad("this version cannot read a bound of the query; update the node")
		}
	}
	if r.After != "" && r.position(r.After) == nil {
		return bad("Query.After %.60q is not a cursor of this index; pass the Cursor of an entry "+
			"that Find has returned for it", r.After)
	}
	return nil
}

func bad(format string, args ...any) *actor.Error {
	return Refusal(actor.CodeBadArgument, format, args...)
}

// Refusal returns the error of a Find.
func Refusal(code actor.Code, format string, args ...any) *actor.Error {
	return &actor.Error{Code: code, Outcome: actor.DidNotRun,
		Message: "cannot find objects: " + fmt.Sprintf(format, args...)}
}

// UnknownClass returns the error for a class that does not exist, or not for this caller.
func (r *Request) UnknownClass() *actor.Error {
	return Refusal(actor.CodeUnknownClass, "no node has the class %q; check Query.Class", r.Class)
}

// bounds returns the selected positions: from start up to, but not including, end.
func (r *Request) bounds() (start, end []byte) {
	start, end = r.From, []byte{0xff} // each by begins with a lower kind
	if len(r.To) > 0 {
		end = slices.Concat(r.To, []byte{1})
	}
	switch at := r.position(r.After); {
	case at == nil:
	case r.Reverse && bytes.Compare(at, end) < 0:
		end = at
	case !r.Reverse && bytes.Compare(at, start) >= 0:
		start = append(at, 0)
	}
	return start, end
}

// KeyAt returns the object's key in a position.
func KeyAt(position []byte) string {
	return string(position[bytes.LastIndexByte(position, 0)+1:])
}

// By returns what the entry with this cursor is sorted by, as DecodeBy does.
func (r *Request) By(cursor string) any {
	position := r.position(cursor)
	return DecodeBy(position[:max(bytes.LastIndexByte(position, 0), 0)])
}

// cursorMark begins each cursor, so that none begins like a flag.
const cursorMark = "f"

// cursor returns the text of a position. It has a checksum, because a cursor that was cut short, or
// is of another index, would silently skip entries.
func (r *Request) cursor(position []byte) string {
	sum := crc32.ChecksumIEEE(append([]byte(r.Class+"\x00"+r.Index+"\x00"), position...))
	return cursorMark + base64.RawURLEncoding.EncodeToString(
		append(binary.BigEndian.AppendUint32(nil, sum), position...))
}

// position undoes cursor. It returns nil for any other text. Spaces around it do not count.
func (r *Request) position(cursor string) []byte {
	cursor = strings.TrimSpace(cursor)
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(cursor, cursorMark))
	if err != nil || len(b) <= 4 || r.cursor(b[4:]) != cursor {
		return nil
	}
	return b[4:]
}
