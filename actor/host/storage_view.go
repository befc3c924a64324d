package host

import (
	"errors"

	"github.com/ringfence/ringfence/actor/host/internal/batch"
	"github.com/ringfence/ringfence/actor/host/internal/scan"
	"github.com/ringfence/ringfence/store/shard"
)

// view returns what r sees in a range, or what is submitted if r is nil. It serves one scan.
func (b *instance) view(r *run, keys scan.Range, isRetry bool) scan.Source {
	// Only storage has gaps, because the host writes some records without the object's overlay.
	_, isPage := shard.PageName(keys.Start)
	hasGaps := shard.IsObjectKey(keys.Start) && !isPage

	submitted := &scan.View{Layer: &unappliedLayer{b: b, hasGaps: hasGaps}, Below: storedKeys{b}}
	if hasGaps {
		submitted.Clock = b.s.h.clock
	}
	if r == nil {
		return submitted
	}
	return &scan.View{Below: submitted,
		Layer: &pendingLayer{b: b, r: r, start: keys.Start, hasGaps: hasGaps, isRetry: isRetry}}
}

// storedKeys is the scan.Source of the shard's state.
type storedKeys struct{ b *instance }

func (s storedKeys) Scan(r scan.Range, _ scan.Demand, yield scan.Yield) error {
	err := s.b.s.lease.Scan(r.Start, r.End, r.Reverse, func(key, value []byte) bool {
		return yield(key, value, true)
	})
	if err != nil {
		return s.b.Fail("list", err)
	}
	return nil
}

// unappliedLayer is the scan.Layer of the object's overlay.
type unappliedLayer struct {
	b              *instance
	pos            uint64 // at the first window
	begun, hasGaps bool
}

func (l *unappliedLayer) Fill(w *scan.Window) error {
	s := l.b.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if !l.begun {
		l.pos, l.begun = s.t.Pos(&l.b.act), true
	}
	s.t.FillWindow(&l.b.act, w)
	return nil
}

func (l *unappliedLayer) Note(g scan.Gap) {
	if l.hasGaps {
		s := l.b.s
		s.mu.Lock()
		defer s.mu.Unlock()
		s.t.NoteGap(&l.b.act, g, l.pos)
	}
}

// errWritten ends a scan if another goroutine of the event has written between two windows. The
// result could have half of a PutMany.
var errWritten = errors.New("the event has written during the scan")

// pendingLayer is the scan.Layer of an event's writes.
type pendingLayer struct {
	b       *instance
	r       *run
	start   []byte
	version batch.Version // at the first window

	begun, hasGaps, isRetry bool
}

func (l *pendingLayer) Fill(w *scan.Window) error {
	r := l.r
	r.lockBatch()
	defer r.mu.Unlock()
	if r.over {
		return l.b.ended()
	}

	pos := l.b.lastBatch()
	if err := r.pending.Fill(w, pos); err != nil {
		return r.spoil(r.explainFile(err), true)
	}
	w.Hides = r.pending.Clears(l.start)

	switch v := r.pending.Version(pos); {
	case !l.begun:
		l.version, l.begun = v, true
	case v != l.version && !l.isRetry:
		return errWritten
	}
	return nil
}

func (l *pendingLayer) Note(g scan.Gap) {
	if l.hasGaps {
		l.r.mu.Lock()
		defer l.r.mu.Unlock()
		l.r.pending.NoteGap(g, l.version, l.b.lastBatch())
	}
}

// lastBatch returns the number of the newest batch that the object has submitted.
func (b *instance) lastBatch() uint64 {
	b.s.mu.Lock()
	defer b.s.mu.Unlock()
	return b.s.t.Pos(&b.act)
}
