package host

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/batch"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
)

// While a shard's disks are short of space, its owner refuses the batches that add data. It judges
// whole batches and not single writes: a method may count before it deletes, and one that has never
// seen a Put fail must not keep half of its writes.

const (
	// numberBytes is the size up to which a value may grow for free, as a counter does.
	numberBytes = 32
	// orderBytes is the size up to which an event that deletes sends messages for free. They may
	// tell other objects to delete.
	orderBytes = 512
)

// noSpaceRefusal returns the error for an operator's change that would add data.
func noSpaceRefusal(id actor.ID) *actor.Error {
	return refused(actor.CodeStorageFull, id, "cannot add data: %s, so the batch was not stored; "+
		"delete data, or enlarge the disks that `ringfence doctor` names", seam.NoSpace)
}

// noSpaceError returns the same for a method, which has run.
func noSpaceError(id actor.ID) *actor.Error {
	e := noSpaceRefusal(id)
	e.Outcome, e.Remote, e.Reset = actor.Ran, true, true
	return e
}

func (s *ownedShard) gaugeSpace() shard.Space {
	if g, ok := s.lease.(shard.SpaceGauge); ok {
		return g.Space()
	}
	return shard.SpaceAmple
}

func storesData(w shard.Write) bool { return !w.Delete && shard.IsObjectKey(w.Key) }

// spacing judges the batches of one event by the free space. It is the event's seam.Disk.
type spacing struct{ r *run }

func (p spacing) IsLow() bool    { return p.r.s.gaugeSpace() >= shard.SpaceLow }
func (p spacing) IsScarce() bool { return p.r.s.gaugeSpace() >= shard.SpaceWasShort }
func (p spacing) IsShort() bool  { return p.r.s.gaugeSpace() == shard.SpaceShort }
func (p spacing) NoteDeletion()  { p.r.deeds.Or(hasDeleted | hasRewritten) }

// CountSpareRemovals leaves half of the batch to the method.
func (p spacing) CountSpareRemovals() int {
	r := p.r
	removal := shard.Write{Key: r.b.pageKey("12345"), Delete: true}
	r.mu.Lock()
	defer r.mu.Unlock()
	_, size := r.room()
	return max(size/2-r.pending.Bytes(), 0) / shard.WriteSize(&removal)
}

// applies reports whether the event's batches must be judged now.
func (p spacing) applies() bool {
	s := p.r.s
	if p.IsShort() {
		return p.isLimited()
	}
	if s.allowance.Load() != nil {
		s.allowance.Store(nil)
	}
	return false
}

// isLimited reports whether a lack of space may refuse the event's batches.
func (p spacing) isLimited() bool { return !slices.Contains(p.r.s.h.opts.Essential, p.r.Object.Class) }

// admit returns an error if a batch of the event must not be stored. Call it without a lock.
func (p spacing) admit(ws []shard.Write) *actor.Error {
	r, s := p.r, p.r.s
	g, err := p.measure(ws, nil)
	if err != nil {
		return hosting.Returned(err)
	}
	if r.b != nil && !r.b.constructed() {
		g.Data, g.Work, g.Written = 0, g.Work+g.Data, 0
	} else if founded := min(int(r.deeds.And(foundedUnit-1)/foundedUnit), g.Data); founded > 0 {
		g.Data, g.Work = g.Data-founded, g.Work+founded
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.allowance.Load()
	if a == nil {
		a = new(limit.Allowance)
		s.allowance.Store(a)
	}
	if !a.Admit(g) {
		s.h.counts.noSpace.Add(1)
		return noSpaceError(r.Object)
	}
	return nil
}

// admitPending is admit in the middle of a method. A refusal resets the object, whose memory may
// hold what was not stored.
func (p spacing) admitPending() error {
	r := p.r
	if !p.applies() {
		return nil
	}
	ws := p.copyPending()
	if len(ws) == 0 {
		return nil
	}
	if err := p.admit(ws); err != nil {
		r.b.timeUp(err, false)
		return r.b.resetError()
	}
	return nil
}

// copyPending returns the event's writes, unless they cannot be submitted as they are.
func (p spacing) copyPending() []shard.Write {
	p.r.lockBatch()
	defer p.r.mu.Unlock()
	if p.r.over || p.r.pending.Top != nil || p.r.pending.Overflow != nil {
		return nil
	}
	return slices.Clone(p.r.pending.Writes)
}

// noteConstructed remembers what the constructor has added. If that counted as the method's, an
// object that sets itself up could not be read.
func (p spacing) noteConstructed() {
	if p.applies() {
		g, _ := p.measure(p.copyPending(), nil) // admit meets the error again
		p.r.deeds.Or(uint32(min(max(g.Data, 0), actor.MaxBatchBytes)) * foundedUnit)
	}
}

// measure compares writes with what is stored. large has more of them, and may be nil.
func (p spacing) measure(ws []shard.Write, large *batch.Overflow) (limit.Growth, error) {
	m := growthMeter{b: instanceOf(p.r.a), writes: ws, bytes: measureBatch(ws)}
	m.database = slices.ContainsFunc(ws, func(w shard.Write) bool {
		page, _ := shard.PageName(w.Key)
		return string(page) == seam.HeadPage
	})
	if large != nil {
		if err := m.addOverflow(large); err != nil {
			return m.Growth, err
		}
	}
	for i := range ws {
		if err := m.add(&ws[i]); err != nil {
			return m.Growth, err
		}
	}
	if m.Deletes {
		p.r.deeds.Or(hasDeleted)
	}
	deeds := p.r.deeds.Load()
	m.Deletes, m.Rewrites = deeds&hasDeleted != 0, deeds&hasRewritten != 0
	if !m.Deletes {
		m.Work += m.orders
	}
	return m.Growth, nil
}

// growthMeter sums up the limit.Growth of one batch.
type growthMeter struct {
	limit.Growth
	b        *instance
	writes   []shard.Write
	bytes    int  // of all that the event writes
	database bool // the batch has the head of a database, which says how much that has grown
	orders   int  // bytes of small new messages
}

func (m *growthMeter) add(w *shard.Write) error {
	page, isPage := shard.PageName(w.Key)
	isData := shard.IsObjectKey(w.Key)
	switch {
	case isData && w.IsRange():
		return m.addRange(w)
	case isData && strings.HasPrefix(string(w.Key), string(m.b.prefix(0))+seam.LedgerPrefix):
		return nil
	case isPage && m.database && string(page) != seam.HeadPage:
		m.Written += len(w.Value)
		return nil
	case bytes.HasPrefix(w.Key, shard.MetaKey(m.b.id().Class, m.b.id().Key, shard.MetaHashes)):
		m.Work += len(w.Key) + len(w.Value)
		return nil
	// The newest idempotency keys and receipts are bounded, and a deletion needs them too.
	case !isData && (w.IsRange() ||
		!shard.IsRecord(w.Key, shard.Exported) || shard.IsRecord(w.Key, shard.CopiedAs)):
		return nil
	}
	old, present, err := m.readOld(w.Key)
	growth := 0
	if present {
		growth -= len(w.Key) + len(old)
	}
	if !w.Delete {
		growth += len(w.Key) + len(w.Value)
	}
	switch {
	case !isData && !present && growth <= orderBytes && shard.IsRecord(w.Key, shard.Post):
		m.orders += growth
	case !isData:
		m.Work += growth
	case isPage && m.database:
		m.Data += seam.MeasureDatabase(w.Value) - seam.MeasureDatabase(old)
	case present && growth > 0 && len(w.Value) <= numberBytes:
	default:
		m.Data, m.Written = m.Data+growth, m.Written+len(w.Value)
		m.Deletes = m.Deletes || w.Delete && present
	}
	return err
}

func (m *growthMeter) addOverflow(o *batch.Overflow) (err error) {
	_, sent := o.Sent()
	m.bytes, m.Written = m.bytes+o.Bytes(), m.Written+sent
	if _, m.database, err = o.Lookup(m.b.pageKey(seam.HeadPage)); err != nil {
		return m.b.Fail("reading a temporary file", err)
	}

	for from := []byte(nil); ; {
		ws, err := o.Part(from)
		if err != nil {
			return m.b.Fail("reading a temporary file", err)
		}
		if ws == nil {
			return nil
		}
		for i := range ws {
			if err := m.add(&ws[i]); err != nil {
				return err
			}
		}
		from = parts.After(ws)
	}
}

// readOld returns the value that a write replaces, unless addRange has counted it.
func (m *growthMeter) readOld(key []byte) ([]byte, bool, error) {
	for i := 0; i < len(m.writes) && m.writes[i].IsRange(); i++ {
		if m.writes[i].Removes(key) {
			return nil, false, nil
		}
	}
	return m.b.recall(key)
}

// addRange counts what a range frees. It reads little further than the event writes.
func (m *growthMeter) addRange(w *shard.Write) error {
	const step = 1 << 20
	for start, freed := w.Key, 0; ; {
		found := merger{maxBytes: step}
		err := m.b.merge(nil, &found, start, w.End, false)
		freed += found.bytes
		m.Data, m.Deletes = m.Data-found.bytes, m.Deletes || len(found.out) > 0
		if err != nil || !found.full() || freed > m.bytes+step {
			return err
		}
		start = []byte(found.out[len(found.out)-1].Key + "\x00")
	}
}
