package deploy

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// A deployment changes one Worker of hundreds. So the table's owner decodes, encodes and sends only
// the Workers that have changed.

// snapshot is one revision of the table, as its owner has read it. It never changes, and neither
// does its table.
type snapshot struct {
	values map[string][]byte
	table  *plan.Table
	since  map[string]uint64 // for each Worker, a revision since which it is unchanged
}

// hasHead reports whether s is the table with this stored head.
func (s *snapshot) hasHead(head []byte) bool {
	return len(head) > 0 && bytes.Equal(head, s.values[keyHead])
}

// retain returns a copy of a stored value, or the equal one that s has.
func (s *snapshot) retain(key string, value []byte) []byte {
	if known := s.values[key]; bytes.Equal(known, value) {
		return known
	}
	return slices.Clone(value)
}

// successor returns the snapshot with these values. It shares the unchanged Workers with s.
func (s *snapshot) successor(values map[string][]byte) (*snapshot, error) {
	changed := maps.Clone(values)
	var same []string
	for key, b := range s.values {
		if name, ok := strings.CutPrefix(key, prefixWorker); ok && bytes.Equal(b, values[key]) {
			same = append(same, name)
			delete(changed, key)
		}
	}
	t, err := decodeTable(changed)
	if err != nil {
		return nil, err
	}

	next := &snapshot{values, t, make(map[string]uint64, len(values))}
	for name := range t.Workers {
		next.since[name] = t.Head.Revision
	}
	for _, name := range same {
		t.Workers[name] = s.table.Workers[name]
		next.since[name] = t.Head.Revision
		// In a revision that only another owner has sent out, the Worker may have been different.
		if t.Head.Revision == s.table.Head.Revision+1 {
			next.since[name] = s.since[name]
		}
	}
	return next, nil
}

// workerBytes returns the stored size of all Workers.
func (s *snapshot) workerBytes() (n int) {
	for key, b := range s.values {
		if strings.HasPrefix(key, prefixWorker) {
			n += len(b)
		}
	}
	return n
}

// answer sets the table of r, without the Workers that the sender of q has already.
func (s *snapshot) answer(q *request, r *response) {
	r.Table = s.table
	if !q.Changes || q.Revision > s.table.Head.Revision {
		return
	}

	r.Table = new(*s.table)
	r.Table.Workers = map[string]*plan.Worker{}
	for name, w := range s.table.Workers {
		if s.since[name] <= q.Revision {
			r.Unchanged = append(r.Unchanged, name)
		} else {
			r.Table.Workers[name] = w
		}
	}
}

// askTable sends q, which has the revision of known, and returns a response with the whole table or
// none. known may be nil.
func askTable(ctx context.Context, ask func(context.Context, string, *request) (*response, error),
	q *request, known *view) (*response, error) {
	q.Changes = known != nil
	r, err := ask(ctx, requestTable, q)
	if err != nil || known == nil || r.addUnchanged(known.table) {
		return r, err
	}
	return askTable(ctx, ask, q, nil) // known is from before a restore
}

// addUnchanged undoes snapshot.answer. known is the table whose revision the request has named. It
// reports whether the table of r is complete, or absent.
func (r *response) addUnchanged(known *plan.Table) bool {
	for _, name := range r.Unchanged {
		if known.Workers[name] == nil || r.Table == nil || r.Table.Workers == nil {
			return false
		}
		r.Table.Workers[name] = known.Workers[name]
	}
	return true
}
