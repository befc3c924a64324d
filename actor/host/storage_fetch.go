package host

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/contents"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// Fetch reads an object's data from another cluster and passes it to store in parts. See
// Options.Fetch.
type Fetch func(ctx context.Context, id actor.ID, store func(*Content) error) error

// fetch copies the object's data with Options.Fetch before its first event here. A record marks the
// copy as complete. No deletion by the object or an operator removes that record: otherwise the
// next activation would fetch the deleted data again.
func (r *run) fetch() error {
	if r.s.h.opts.Fetch == nil || r.isNested() { // the root's copy includes it
		return nil
	}
	fetched := shard.FetchedKey(r.Object.Class, r.Object.Key)
	_, done, err := instanceOf(r.a).recall(fetched)
	if err == nil && !done {
		r.waits()
		if err = r.copyObject(); err == nil {
			err = r.store([]shard.Write{{Key: fetched, Value: []byte{}}})
		}
	}
	return err
}

func (r *run) copyObject() error {
	half, err := r.planContents((*contents.Object).Deletion) // of an interrupted attempt
	if err == nil {
		err = r.store(half)
	}
	if err != nil {
		return err
	}
	// The deadline of the first call does not apply, as with a constructor: other calls wait for
	// it, too.
	return r.s.h.opts.Fetch(construction{r}, r.Object, func(c *Content) error {
		ws, err := r.planContents(
			func(o *contents.Object) ([]shard.Write, error) { return o.Writes(c) })
		if err != nil {
			return err
		}
		if c.CopySince > 0 { // or a mere look at the copy would let it act
			ws = append(ws, holdCopy(r.Object, c.CopySince))
		}
		return r.store(ws)
	})
}

// store submits writes that are not part of the event's batch, and waits until they are applied.
func (r *run) store(ws []shard.Write) error {
	s, small := r.s, instanceOf(r.a).listSmallRanges(findRanges(ws))
	submit := func(waiter any) ([]tenure.Action, error) {
		if s.t.IsLost() || s.t.Broken(&r.Event) != 0 {
			return nil, s.h.elsewhere(r.Object, moving)
		}
		out, err := s.commitFor(instanceOf(r.a), false, nil, ws, small)
		if err != nil {
			return nil, err
		}
		if !s.t.IsLost() {
			out = s.t.Submit(out, r.a, ws)
		}
		return s.t.Await(out, r.a, waiter), nil
	}
	return s.submitDurably(r.Object, nil, s.h.opts.CommitTimeout, submit)
}
