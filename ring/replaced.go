package ring

import "slices"

// maxReplaced bounds [Sequencer.Replaced]. A node whose entry has been dropped stays out.
const maxReplaced = 1024

// Replaced returns the nodes that a sequencer has given up by itself, the oldest first. Only these
// may join again without an operator. A node that was told to leave, or was removed, has no entry:
// otherwise its supervisor would undo the operator's command. The caller must not change the slice.
//
// The driver stores the list no later than the ring of the call that changed it.
func (q *Sequencer) Replaced() []NodeID { return q.replaced }

// SetReplaced gives the stored list to a new tenure.
func (q *Sequencer) SetReplaced(ids []NodeID) { q.replaced = ids }

// KeepOut deletes a node's entry in [Sequencer.Replaced], if it has one.
func (q *Sequencer) KeepOut(id NodeID) {
	if i := slices.Index(q.replaced, id); i >= 0 {
		q.replaced = slices.Concat(q.replaced[:i], q.replaced[i+1:])
	}
}

// noteReplaced follows the decision to give m up. m has its state from before that.
func (q *Sequencer) noteReplaced(m Member) {
	if !m.State.Stays() || slices.Contains(q.replaced, m.ID) {
		return
	}

	kept := q.replaced[max(len(q.replaced)-maxReplaced+1, 0):]
	q.replaced = slices.Concat(kept, []NodeID{m.ID})
}
