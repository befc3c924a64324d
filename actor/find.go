package actor

import (
	"cmp"
	"context"
	"iter"
)

// Query selects entries of an index: see [Storage.SetIndex]. Entries are sorted by their by, and
// then by the object's key. Integers come before times, and times before strings.
type Query struct {
	Class, Index string
	// From and To are strings, integers or times, and both are included. nil means the beginning
	// or the end of the whole index, whatever kind the other one has.
	From, To any
	Reverse  bool   // in descending order; From and To keep their meaning
	Limit    int    // 100 unless set; 1,000 at most
	After    string // the Cursor of the last entry of the page before
}

// Found is an object's entry in an index.
type Found struct {
	Key    string // of the object
	Cursor string // for Query.After; it stays valid when the entry is gone
	Value         // as given to SetIndex
}

// Find returns the entries that q selects. No object wakes. If there are fewer than the limit,
// there are no more. [FindAll] reads all pages.
//
// Find waits outside, like a call: the event's writes are made durable first, and in an
// [Interleaved] class other events run meanwhile. It sees these writes, and all that were
// acknowledged before. Shards are read at different moments, so an entry that changes between two
// pages may be seen twice or not at all. If a shard does not answer in time, Find fails: it never
// returns a part.
func (s *State) Find(ctx context.Context, q Query) ([]Found, error) {
	return s.runtime().Find(ctx, q)
}

// Finder reads indexes. An object's *State implements it, and so do a *client.Client and an
// *actortest.Object.
type Finder interface {
	Find(context.Context, Query) ([]Found, error)
}

// FindAll iterates over all entries that q selects. It reads a page of q.Limit entries when the
// loop needs it. If that fails, the error is the last item: set q.After to the last Cursor to go on.
//
// In an object, each page makes the event's writes durable, as [State.Find] does. So a method that
// writes or sends in the loop repeats that if it is retried, unless it stores the cursor too.
func FindAll(ctx context.Context, from Finder, q Query) iter.Seq2[Found, error] {
	q.Limit = cmp.Or(q.Limit, 100)
	return func(yield func(Found, error) bool) {
		for next := q; ; {
			page, err := from.Find(ctx, next)
			if err != nil {
				yield(Found{}, err)
				return
			}
			for _, f := range page {
				if !yield(f, nil) {
					return
				}
				next.After = f.Cursor
			}
			if len(page) < q.Limit {
				return
			}
		}
	}
}
