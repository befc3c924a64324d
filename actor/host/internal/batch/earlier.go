package batch

import "slices"

// outermost returns the savepoint of the outermost open transaction, or nil.
func (p *Pending) outermost() *Mark {
	m := p.Top
	for m != nil && m.outer != nil {
		m = m.outer
	}
	return m
}

// Earlier returns a copy of the writes from before the open transactions, or no writes after
// NoteEarlier. It fails if they are more than a batch.
func (p *Pending) Earlier() (earlier Pending, ok bool) {
	first := p.outermost()
	if first.overflow != nil {
		return earlier, false
	}
	if first.isSubmitted {
		return earlier, true
	}

	ws := slices.Clone(p.Writes[:first.n])
	for m := p.Top; m != nil; m = m.outer {
		for i, w := range m.saved {
			if i < len(ws) {
				ws[i] = w
			}
		}
	}
	for _, w := range ws {
		earlier.Add(w)
	}
	earlier.cleared = p.cleared
	earlier.Gates = first.gates
	return earlier, true
}

// NoteEarlier notes that the result of Earlier was submitted. Those writes also stay in p.
// Submitting them again changes nothing, because no other event writes during a transaction.
func (p *Pending) NoteEarlier() { p.outermost().isSubmitted = true }
