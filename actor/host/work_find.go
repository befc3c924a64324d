package host

import (
	"context"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/traits"
	"github.com/ringfence/ringfence/store/shard"
)

// Find implements actor.State.Find.
func (b *instance) Find(ctx context.Context, q actor.Query) (found []actor.Found, _ error) {
	find := b.s.h.opts.Find
	if find == nil {
		return nil, index.Refusal(actor.CodeUnreachable, "this host cannot reach other shards")
	}
	err := b.Await(ctx, func(context.Context) (err error) {
		found, err = find(ctx, q) // with the event, for Chain
		return err
	})
	if err != nil {
		return nil, err
	}
	return found, nil
}

// Find answers a request with the shards that are open here. certified says that the caller of ctx
// is a program's certificate, and not a user. If a shard is lost meanwhile, or ctx ends, the answer
// has none: the entries of that shard may have pushed out those of the others.
func (h *Host) Find(ctx context.Context, q *index.Request, certified bool) index.Answer {
	if err := h.allowFind(ctx, q, certified); err != nil {
		return index.Refuse(err)
	}
	if derived := h.findDerivedIndex(q.Class); derived != nil && derived.Name == q.Index {
		if err := h.reviewer.backfill.awaitEntries(ctx, q.Class); err != nil {
			return index.Refuse(err)
		}
	}
	page := index.NewPage(q)
	page.Serves = h.HasClass(q.Class)
	none := page.Answer
	var gates []chan tenure.Why
	for i := range h.shards {
		s := h.shards[i].Load()
		if _, skip := slices.BinarySearch(q.Skip, uint32(i)); s == nil || skip || !s.lease.Valid() {
			continue
		}
		entries, err := s.find(q, page)
		switch {
		case ctx.Err() != nil:
			return none
		case leaseEnded(err):
			continue
		case err != nil:
			h.log.Error("cannot read an index", "shard", i, "class", q.Class, "error", err)
			return index.Refuse(index.Refusal(actor.CodeInternal, "shard %d: %v", i, err))
		}
		gate := s.awaitRead()
		select {
		case why := <-gate:
			if why != 0 {
				continue
			}
		default:
			gates = append(gates, gate)
		}
		page.Add(index.Answer{Shards: []uint32{uint32(i)}, Entries: entries})
	}
	for _, gate := range gates {
		select {
		case why := <-gate:
			if why != 0 {
				return none
			}
		case <-ctx.Done():
			return none
		}
	}
	return page.Answer
}

// allowFind checks a request. An internal class hides its indexes as it hides its methods.
func (h *Host) allowFind(ctx context.Context, q *index.Request, certified bool) *actor.Error {
	if err := q.Check(); err != nil {
		return err
	}
	a := actor.Access{Caller: actor.Caller(ctx), Object: actor.ID{Class: q.Class},
		Action: actor.ActionFind}
	if q.Via != "" {
		var err error
		if a.Via, err = actor.ParseID(q.Via); err != nil {
			return index.Refusal(actor.CodeBadArgument, "the object that asks: %v", err)
		}
	}
	if err := h.Authorize(ctx, a); err != nil {
		return err
	}
	c := Call{Caller: hosting.CallerOf(ctx), Certified: certified}
	isOperator := !c.forUser() &&
		(!certified || a.Caller.Role == console.Role || a.Caller.Role == "reader" ||
			a.Caller.Role == deployer)
	switch cl := h.class(q.Class); {
	case cl == nil || q.Via != "":
	case cl.Internal("") && c.forUser():
		return q.UnknownClass()
	// The program has not chosen to publish this index, and may have closed the method Status. A
	// gateway chooses its caller, and could pass for an operator.
	case cl.Options().Traits.GuardsIndex(q.Index) && (!isOperator || q.FromGateway):
		return index.Refusal(actor.CodeForbidden, "the index %q of %s is internal, for objects "+
			"and for certificates with the role admin or reader", q.Index, q.Class)
	case cl.Internal("") && !isOperator:
		return index.Refusal(actor.CodeForbidden, "class %s is internal, for objects and for "+
			"certificates with the role admin or reader", q.Class)
	}
	return nil
}

// find reads the shard's entries for a page. They may leave only after awaitRead.
func (s *ownedShard) find(q *index.Request, page *index.Page) ([]index.Entry, error) {
	if s.work.using.loaded() && !s.work.using.known()[q.Class] {
		return nil, nil
	}
	r := shard.Reader(s.lease)
	if v, ok := r.(shard.Viewer); ok {
		view, err := v.View()
		if err != nil {
			return nil, err
		}
		defer func() { _ = view.Close() }() // what was read stays right
		r = view
	}
	now := nowMilli()
	if s.h.opts.doubtsClock() {
		now = 0 // before every expiry
	}
	entries, err := work.Find(r, q, page, now)
	cl := s.h.class(q.Class)
	if err == nil && cl != nil && cl.Options().Traits.GuardsIndex(q.Index) {
		// Without the table of holds, a copy would look like its source, and be repaired with it.
		err = s.loadWork()
		if err == nil {
			err = deriveValues(r, q.Class, cl.Options().Traits.Index, entries)
		}
		s.work.holds.markHeld(q.Class, cl.Options().Traits.Index, entries)
	}
	return entries, err
}

// deriveValues brings the values of a derived index up to date: see traits.Index.
func deriveValues(r shard.Reader, class string, derived *traits.Index,
	entries []index.Entry) error {
	for i := range entries {
		id := actor.ID{Class: class, Key: index.KeyAt(entries[i].Position)}
		e, err := deriveEntry(work.Stored(r, id), derived)
		if err != nil {
			return err
		}
		if e.By != nil {
			entries[i].Value = e.Value
		}
	}
	return nil
}

// awaitRead puts a read at the output gate. The lease must have been valid just before the read.
func (s *ownedShard) awaitRead() chan tenure.Why {
	var buf acts
	gate := make(chan tenure.Why, 1)
	s.mu.Lock()
	out := s.t.AwaitRead(buf[:0], s.lease.Proves(), gate)
	s.applyLocked(out)
	s.do(out)
	return gate
}
