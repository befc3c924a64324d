package scan

import (
	"bytes"
	"time"
)

// Yield takes the next entry of a scan, and returns false to end it. key is valid only during the
// call, and so is value if it is borrowed.
type Yield func(key, value []byte, borrowed bool) bool

// A Source has keys with values.
type Source interface {
	Scan(r Range, d Demand, yield Yield) error
}

// A Layer has writes that hide the keys below it.
type Layer interface {
	// Fill adds the layer's writes to an empty window, which it may narrow.
	Fill(w *Window) error
	// Note offers a gap of the view. The layer must ignore it if the view may have changed since
	// the scan's first Fill.
	Note(g Gap)
}

// View is the Source that a layer makes of the one below it. It reads each window of the layer
// before the keys below, because a write that moves down meanwhile would otherwise be in neither.
type View struct {
	Layer Layer
	Below Source
	// Clock may be nil. It measures the cost of the gaps below, whose deleted keys no scan sees.
	Clock func() time.Duration
}

// Scan implements Source.
func (v *View) Scan(r Range, d Demand, yield Yield) error {
	m := &merge{view: v, yield: yield, more: true}
	m.passed = append(m.room[:0], *r.near()...)
	if v.Clock != nil {
		m.since = v.Clock()
	}

	for continues := false; m.more && !r.IsEmpty(); continues = true {
		m.Window = Window{Range: r, demand: d, continues: continues}
		if err := v.Layer.Fill(&m.Window); err != nil {
			return err
		}
		m.extends = m.extends || m.skipped

		if !m.Hides && !m.IsEmpty() {
			if err := v.Below.Scan(m.Range, d, m.takeBelow); err != nil {
				return err
			}
		}
		for m.more && len(m.Writes) > 0 {
			m.takeWrite()
		}

		*r.near() = *m.far()
		d = d.doubled()
	}

	if m.more && m.isCostly() {
		m.note(*r.far())
	}
	return nil
}

// merge is one scan of a View.
type merge struct {
	Window
	view  *View
	yield Yield
	more  bool

	// The gap that the scan is crossing.
	passed  []byte // its near bound
	cost    int
	extends bool // it contains a known gap
	since   time.Duration
	room    [64]byte
}

func (m *merge) takeBelow(key, value []byte, borrowed bool) bool {
	for m.more && len(m.Writes) > 0 && m.compare(m.Writes[0].Key, key) < 0 {
		m.takeWrite()
	}

	switch {
	case !m.more:
	case len(m.Writes) > 0 && bytes.Equal(m.Writes[0].Key, key):
		m.takeWrite()
	default:
		m.emit(key, value, borrowed)
	}
	return m.more
}

func (m *merge) takeWrite() {
	w := &m.Writes[0]
	m.Writes = m.Writes[1:]
	if w.Delete {
		m.cost++
	} else {
		m.emit(w.Key, w.Value, false)
	}
}

func (m *merge) emit(key, value []byte, borrowed bool) {
	if m.isCostly() {
		m.note(m.appendBound(nil, key, false))
	}
	m.passed = m.appendBound(m.passed[:0], key, true)
	m.cost, m.extends = 0, false

	m.more = m.yield(key, value, borrowed)
}

// isCostly finishes measuring the current gap, and reports whether the layer should hear of it.
func (m *merge) isCostly() bool {
	if m.view.Clock != nil {
		now := m.view.Clock()
		m.cost += int((now - m.since) / time.Microsecond)
		m.since = now
	}
	return m.extends || m.cost >= leastCost
}

// note offers the current gap, which ends at bound.
func (m *merge) note(bound []byte) {
	r := Range{Reverse: m.Reverse}
	*r.near(), *r.far() = bytes.Clone(m.passed), bound
	if !r.IsEmpty() {
		m.view.Layer.Note(Gap{Start: r.Start, End: r.End, Cost: m.cost})
	}
}
