package move

import "time"

// cutLead is how long before the end of a period a move decides whether old work is cut then.
const cutLead = 3 * Long

// cutting is the state of a move of Spare that decides when old work is cut.
type cutting struct {
	firstCut, cut time.Duration // the ends of the first and the present period; 0 without a Grace
	isCutMoved    bool          // NextGrace has yet to report the changed Grace
}

// MovesCut reports whether the last Step has changed the Grace. Call NextGrace at once then.
func (m *Move) MovesCut() bool { return m.isCutMoved }

// stepCut lets old work be cut only when nothing else keeps the shard. Otherwise a move that cannot
// finish would cut the same reopened streams in each period. Once a partial pause has left only old
// work, the rest of the period would merely keep calls waiting.
func (m *Move) stepCut(now time.Duration, f Facts) {
	if m.cut == 0 {
		return
	}
	isKept := !f.Able || f.Young || f.Oldest > slowTime
	// Work from just before the pause needs a moment to show as long.
	isSettled := m.isPartial && now > m.from+2*slowTime
	hasCut := m.from <= m.grace.end && m.grace.end <= now

	switch {
	case f.Old && !isKept && isSettled && !hasCut && now >= m.firstCut:
		m.cut = now + period(m.young)
		m.grace.end = now
		m.isCutMoved = true
	case now >= m.cut-cutLead:
		m.cut += period(m.young)
		if f.Old && isKept {
			m.grace.end = m.cut
			m.isCutMoved = true
		}
	}
}
