package host

import (
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// commitFor is commit for a batch of an activation. byCode says that the object's code has run in
// the batch's event. Call it with the lock held.
//
// Each change to the data of a Worker's object must follow a stamp that names its author, in the
// same batch or an earlier one. Otherwise a rewind would miss objects that a bad version wrote.
func (s *ownedShard) commitFor(b *instance, byCode bool, out []tenure.Action, ws []shard.Write,
	small *smallRanges) ([]tenure.Action, error) {
	if b.isNested() {
		return s.commitNested(b, out, ws, small)
	}
	ws = s.cancelFold(b, ws)
	if byCode && b.stamper.Covers(ws) || !s.needsStamps(b, byCode) {
		return s.commit(out, nil, ws, small)
	}

	id, version := b.id(), ""
	if byCode {
		version = b.workerVersion()
	}
	stamps, next := b.stamper.Stamp(id.Class, id.Key, version, ws)
	out, err := s.commit(out, stamps, ws, small)
	if err == nil {
		b.stamper = next
	}
	return out, err
}

// workerVersion returns the version of the Worker whose code the object runs, or "".
func (b *instance) workerVersion() string {
	h := b.s.h
	if h.family == nil || h.classOf(b) != h.family || !b.constructed() {
		return ""
	}
	if running := h.family.Options().Family.Version; running != nil {
		return running(b.object.Value())
	}
	return ""
}

// needsStamps is false for a fold, which belongs to the version that committed the large event.
func (s *ownedShard) needsStamps(b *instance, byCode bool) bool {
	h := s.h
	if h.family == nil || h.classOf(b) != h.family || !h.opts.isUpgraded() {
		return false
	}

	_, isFolding := s.findFold(b.id())
	return byCode || !isFolding
}

// commit is commitFor for the batch of an event.
func (r *run) commit(out []tenure.Action, ws []shard.Write,
	small *smallRanges) ([]tenure.Action, error) {
	return r.s.commitFor(instanceOf(r.a), r.deeds.Load()&runsCode != 0, out, ws, small)
}
