package index

import (
	"bytes"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
)

// Entry is one entry of an index.
type Entry struct {
	Position []byte `msgpack:"p"`
	Value    []byte `msgpack:"v,omitempty"`
}

// Answer is what one node has for a Request.
type Answer struct {
	Shards  []uint32 `msgpack:"shards"`  // that it has read
	Entries []Entry  `msgpack:"entries"` // the first of all these shards together
	Serves  bool     `msgpack:"serves"`  // the node has the class

	// Code is an actor.Code. If it is not 0, the node refuses the request, and Message says why.
	Code    uint16 `msgpack:"code,omitempty"`
	Message string `msgpack:"message,omitempty"`
}

// Refuse returns the answer that carries an error.
func Refuse(err *actor.Error) Answer {
	return Answer{Code: uint16(err.Code), Message: err.Message}
}

// Err undoes Refuse. It returns nil for any other answer.
func (a *Answer) Err() *actor.Error {
	if a.Code == 0 {
		return nil
	}
	return &actor.Error{Code: actor.Code(a.Code), Outcome: actor.DidNotRun, Message: a.Message}
}

// Page collects the first entries of many shards. It keeps no more than the request's limit, so
// its memory does not grow with the number of shards.
type Page struct {
	r *Request
	Answer
}

// NewPage returns an empty page.
func NewPage(r *Request) *Page { return &Page{r: r} }

// Range returns the positions that can still get onto the page: from start up to, but not
// including, end. ok is false if there are none. It narrows as the page fills, so that few entries
// of later shards are read.
func (p *Page) Range() (start, end []byte, ok bool) {
	start, end = p.r.bounds()
	if len(p.Entries) == p.r.Limit {
		last := p.Entries[p.r.Limit-1].Position
		if p.r.Reverse {
			start = slices.Concat(last, []byte{0})
		} else {
			end = last
		}
	}
	return start, end, bytes.Compare(start, end) < 0
}

// Has reports whether the page has the entries of a shard.
func (p *Page) Has(shard uint32) bool {
	_, ok := slices.BinarySearch(p.Shards, shard)
	return ok
}

// Add merges an answer into the page. It ignores all entries of one that has a shard again, as
// after a hand-over. The two were read at different moments, so an object could be on the page
// twice.
func (p *Page) Add(a Answer) {
	p.Serves = p.Serves || a.Serves
	if slices.ContainsFunc(a.Shards, p.Has) {
		return
	}
	p.Shards = append(p.Shards, a.Shards...)
	slices.Sort(p.Shards)
	if len(a.Entries) == 0 {
		return
	}
	all := slices.Concat(p.Entries, a.Entries)
	slices.SortFunc(all, func(x, y Entry) int {
		if p.r.Reverse {
			x, y = y, x
		}
		return bytes.Compare(x.Position, y.Position)
	})
	p.Entries = slices.Delete(all, min(len(all), p.r.Limit), len(all))
}

// Missing returns the first of a cluster's shards that the page lacks. ok is false if it has all.
func (p *Page) Missing(shards int) (shard uint32, ok bool) {
	for p.Has(shard) {
		shard++
	}
	return shard, int(shard) < shards
}

// nilValue is nil in msgpack. The zero actor.Value would stand for a key that was not found.
var nilValue = []byte{0xc0}

// Found returns the entries as Find does.
func (p *Page) Found() []actor.Found {
	found := make([]actor.Found, len(p.Entries))
	for i, e := range p.Entries {
		if len(e.Value) == 0 {
			e.Value = nilValue
		}
		found[i] = actor.Found{Key: KeyAt(e.Position), Cursor: p.r.cursor(e.Position),
			Value: hosting.NewValue(e.Value)}
	}
	return found
}

// Entries undoes Page.Found.
func (r *Request) Entries(found []actor.Found) []Entry {
	entries := make([]Entry, len(found))
	for i, f := range found {
		entries[i] = Entry{r.position(f.Cursor), hosting.SharedBytes(f.Value)}
	}
	return entries
}
