package ring

import "slices"

// maxReplaced bounds [Sequencer.Replaced]. A node whose entry is dropped can no longer rejoin by
// itself.
const maxReplaced = 1024

// Replaced returns the nodes that a sequencer declared lost automatically, oldest first. Only these
// nodes may rejoin without an operator. A node that an operator removed or told to leave is not
// listed; otherwise its supervisor would undo the command by restarting it. The caller must not
// modify the slice.
//
// When a call changes the list, the driver must store the list no later than the ring returned by
// that call.
func (q *Sequencer) Replaced() []NodeID { return q.replaced }

// SetReplaced restores the list stored by an earlier tenure.
func (q *Sequencer) SetReplaced(ids []NodeID) { q.replaced = ids }

// KeepOut removes a node from [Sequencer.Replaced], if it is listed.
func (q *Sequencer) KeepOut(id NodeID) {
	if i := slices.Index(q.replaced, id); i >= 0 {
		q.replaced = slices.Concat(q.replaced[:i], q.replaced[i+1:])
	}
}

// noteReplaced records that m was declared lost automatically. m.State must be the state from
// before that decision.
func (q *Sequencer) noteReplaced(m Member) {
	if !m.State.Stays() || slices.Contains(q.replaced, m.ID) {
		return
	}

	kept := q.replaced[max(len(q.replaced)-maxReplaced+1, 0):]
	q.replaced = slices.Concat(kept, []NodeID{m.ID})
}
