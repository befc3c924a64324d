package actor

import (
	"context"
	"iter"
)

// ListOptions select the entries that List returns. The zero value selects all.
type ListOptions struct {
	Start      string // no keys before this one
	StartAfter string // no keys up to this one; do not set Start as well
	End        string // no keys from this one on; empty: no limit
	Prefix     string // only keys with this prefix
	Reverse    bool   // in descending order; Start and End keep their meaning
	Limit      int    // at most this many entries; 0: no limit
}

// maxListBytes bounds what one List holds in memory.
const maxListBytes = 64 << 20

// List returns the selected entries in the order of their keys' bytes. An empty range is not an
// error. List holds all entries in memory and fails if they exceed 64 MiB. For more, set a Limit
// and continue with StartAfter (in reverse: End), or use All.
func (s *Storage) List(ctx context.Context, o ListOptions) ([]Entry, error) {
	r, err := o.bounds()
	if err != nil {
		return nil, err
	}
	entries, more, err := s.backend().List(ctx, r, maxListBytes)
	if err == nil && more {
		return nil, inEvent(CodeBadArgument,
			"List: the result has more than %d bytes: set a Limit and continue with StartAfter, "+
				"or use All", maxListBytes)
	}
	return s.own(entries), err
}

// Limits for the pages that All reads ahead.
const (
	pageEntries = 256 // at most; pages begin small, and grow while nothing is written
	pageBytes   = 1 << 20
)

// All iterates over the selected entries in the order of their keys' bytes:
//
//	for e, err := range s.All(ctx, actor.ListOptions{Prefix: "job/"}) {
//
// It holds at most 1 MiB and one value in memory. An error ends the loop. The body of the loop may
// write. The loop sees writes and deletions of keys that it has not reached yet. A new loop starts
// from the beginning.
func (s *Storage) All(ctx context.Context, o ListOptions) iter.Seq2[Entry, error] {
	return s.all(ctx, o, func() error { return nil })
}

func (s *Storage) all(ctx context.Context, o ListOptions,
	check func() error) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		r, err := o.bounds()
		p := pager{s: s, r: r, size: 16}
		for err == nil && !p.done {
			if err = check(); err == nil {
				err = p.read(ctx)
			}
			if err == nil && !p.give(yield) {
				return
			}
		}
		if err != nil {
			yield(Entry{}, err)
		}
	}
}

// pager reads pages for All.
type pager struct {
	s      *Storage
	r      ListOptions // the entries that are still wanted
	size   int         // of the next page
	page   []Entry
	writes uint64 // Storage.writes before the page was read
	last   bool   // this is the last page
	done   bool
}

func (p *pager) read(ctx context.Context) error {
	r := p.r
	if r.Limit == 0 || p.size < r.Limit {
		r.Limit = p.size
	}
	p.writes = p.s.writes.Load()
	page, more, err := p.s.backend().List(ctx, r, pageBytes)
	p.page, p.last = p.s.own(page), !more && len(page) < r.Limit
	return err
}

// give yields the entries of the page until a write makes them stale. It returns false if the loop
// has ended.
func (p *pager) give(yield func(Entry, error) bool) bool {
	for _, e := range p.page {
		if p.s.writes.Load() != p.writes {
			p.size = 1 // the body probably writes every time
			return true
		}
		if p.r.Reverse {
			p.r.End = e.Key
		} else {
			p.r.Start = e.Key + "\x00"
		}
		if !yield(e, nil) {
			return false
		}
		if p.r.Limit > 0 {
			if p.r.Limit--; p.r.Limit == 0 {
				return false
			}
		}
	}
	p.size = min(2*p.size, pageEntries)
	p.done = p.last && p.s.writes.Load() == p.writes
	return true
}

// bounds validates o and folds StartAfter and Prefix into Start and End.
func (o ListOptions) bounds() (ListOptions, error) {
	if o.Start != "" && o.StartAfter != "" {
		return o, inEvent(CodeBadArgument,
			"list() cannot be called with both start and startAfter values.")
	}
	if o.Limit < 0 {
		return o, inEvent(CodeBadArgument, "List limit must be positive.")
	}
	start, end := o.Start, o.End
	if o.StartAfter != "" {
		start = o.StartAfter + "\x00"
	}
	if o.Prefix != "" {
		start = max(start, o.Prefix)
		if e := prefixEnd(o.Prefix); e != "" && (end == "" || e < end) {
			end = e
		}
	}
	return ListOptions{Start: start, End: end, Reverse: o.Reverse, Limit: o.Limit}, nil
}

// prefixEnd returns the first string after all strings with the prefix, or "" if there is none.
func prefixEnd(prefix string) string {
	b := []byte(prefix)
	for i := len(b) - 1; i >= 0; i-- {
		if b[i]++; b[i] != 0 {
			return string(b[:i+1])
		}
	}
	return ""
}
