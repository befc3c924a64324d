package host

import (
	"slices"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/blame"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// inquiry is a shard's part in the search for calls that crash nodes: see package blame. The lock
// of Host.trials guards it.
type inquiry struct {
	active atomic.Bool // events must ask the inquiry before they run
	blame.Inquiry
	files   map[actor.ID]blame.File
	runs    map[*run]*recordedCall // the recorded events, until they end
	cleared map[callName]bool
	rests   map[actor.ID]int64 // until when an object that has waited long does not wait again
	spent   int64              // see hasRoom
	// doubted are the objects that were on probation when all nodes died together. Probation does
	// not count such deaths, so the inquiry must, or an object could cause them forever.
	doubted map[actor.ID]bool

	counted  bool              // a batch is applied, so the log has the last death
	changed  map[actor.ID]bool // files that the log lacks; the zero ID stands for the Inquiry
	next     chan struct{}     // closed when those are applied
	inFlight chan struct{}     // closed when the last batch is applied; nil if none is on its way
}

type callName struct {
	object actor.ID
	method string
	sum    uint32
}

// Bounds of an inquiry in one shard. Without them, reads of many objects would all become writes,
// just when the cluster has lost a node.
const (
	filesMost   = 2000
	clearedMost = 4096
	burstMost   = 1000 // new calls that are recorded at once
	recordEvery = 20   // ms between two new calls after that
)

// hasRoom reports whether a call without strikes may be recorded, and counts it.
func (q *inquiry) hasRoom(now int64) bool {
	spent := max(q.spent, now-burstMost*recordEvery) + recordEvery
	if spent > now || len(q.files) >= filesMost {
		return false
	}
	q.spent = spent
	return true
}

// loadInquiry continues the inquiry of the previous owner. It returns the methods that its death
// convicts, and its process. It writes nothing: a token under which nothing is written passes a
// death on.
func (s *ownedShard) loadInquiry(remarks []remark,
	doubted map[actor.ID]bool) (culprits map[actor.ID]string, dead Process) {
	var last blame.Inquiry
	for _, m := range remarks {
		if m.kind == remarkInquiry {
			m.decode(&last)
		}
	}
	shared := s.h.endedWithAll(last.Owner) // it takes a lock of gossip
	s.h.trials.mu.Lock()
	defer s.h.trials.mu.Unlock()
	q, now, died := &s.inquiry, nowMilli(), s.probation.orphan != 0
	q.files, culprits = map[actor.ID]blame.File{}, map[actor.ID]string{}
	q.Inquiry, q.runs = last, map[*run]*recordedCall{}
	q.doubted = doubted
	for _, m := range remarks {
		var file blame.File
		id, err := actor.ParseID(m.name)
		if m.kind != remarkCalls || err != nil || !m.decode(&file) || slices.Contains(file, nil) {
			continue
		}
		q.files[id] = file
		for _, c := range file {
			s.h.trials.noteUser(id, c.Method)
			if c.Usual { // a restarted node knows no method yet
				putBounded(&s.h.trials.usual, methodName{id.Class, c.Method}, true, methodsMost)
			}
		}
	}
	for id, file := range q.files {
		if shared {
			file.Doubt()
		}
		staked := slices.ContainsFunc(file, func(c *blame.Call) bool { return c.Stake > 0 })
		if !staked && q.KeepsStrikes(now) {
			continue
		}
		file, culprit := file.Settle(died)
		if culprit != nil {
			culprits[id] = culprit.Method
		} else if !staked {
			file = nil
		}
		q.setFile(id, file)
	}
	if died {
		q.Inquiry = q.AfterDeath(s.probation.orphan)
	}
	dead = q.Owner
	if s.h.opts.Processes != nil {
		q.Owner = s.h.opts.Processes.Self()
	}
	if died || q.IsOpen(now) || len(q.files) > 0 {
		q.noteChange(actor.ID{})
	}
	q.active.Store(len(q.changed) > 0)
	return culprits, dead
}

// keepStrikes makes the inquiry outlast a quarantine. It returns the writes that must be in the
// batch with the quarantine: otherwise the next owner would count the same death again.
func (s *ownedShard) keepStrikes(id actor.ID, until int64) []shard.Write {
	s.h.trials.mu.Lock()
	defer s.h.trials.mu.Unlock()
	q := &s.inquiry
	q.Inquiry = q.AfterConviction(until)
	return []shard.Write{q.encode(actor.ID{}), q.encode(id)}
}

// passDeathOn writes the last owner's death before a hand-over, if no event has done so. A quiet
// shard returns to its restarted node before the caller tries again, and would forget each death.
func (s *ownedShard) passDeathOn() {
	if s.probation.orphan == 0 || s.loadCrashes() != nil {
		return
	}
	s.mu.Lock()
	s.h.trials.mu.Lock()
	var writes []shard.Write
	if q := &s.inquiry; !q.counted && q.inFlight == nil {
		writes = q.encodeChanges()
	}
	s.h.trials.mu.Unlock()
	var out []tenure.Action
	if len(writes) > 0 {
		out, _ = s.note(nil, nil, writes...)
	}
	s.applyLocked(out)
	s.do(out)
}

// pardon forgets the strikes of an object, and reports whether it had any.
func (s *ownedShard) pardon(id actor.ID) bool {
	s.h.trials.mu.Lock()
	defer s.h.trials.mu.Unlock()
	had := s.inquiry.files[id] != nil
	if had {
		s.inquiry.setFile(id, nil)
		s.storeInquiry()
	}
	return had
}

func (q *inquiry) setFile(id actor.ID, file blame.File) {
	q.files[id] = file
	if len(file) == 0 {
		delete(q.files, id)
	}
	q.noteChange(id)
}

func (q *inquiry) noteChange(id actor.ID) {
	if q.changed == nil {
		q.changed, q.next = map[actor.ID]bool{}, make(chan struct{})
	}
	q.changed[id] = true
}

func (q *inquiry) encodeChanges() (writes []shard.Write) {
	for id := range q.changed {
		writes = append(writes, q.encode(id))
	}
	return writes
}

func (q *inquiry) encode(id actor.ID) shard.Write {
	switch {
	case id.IsZero():
		return remarkWrite(remarkInquiry, "shard", q.Inquiry)
	case q.files[id] == nil:
		return remarkWrite(remarkCalls, id.String(), nil)
	}
	return remarkWrite(remarkCalls, id.String(), q.files[id])
}

// endInquiry forgets what no longer counts, and lets events pass if nothing is left.
func (s *ownedShard) endInquiry(now int64) {
	q := &s.inquiry
	if q.IsOpen(now) {
		return
	}
	q.cleared, q.rests = nil, nil
	if !q.KeepsStrikes(now) {
		for id := range q.files {
			q.setFile(id, nil)
		}
	}
	q.active.Store(len(q.files)+len(q.runs) > 0 || q.changed != nil || q.inFlight != nil)
}

// storeInquiry begins to write the changes, one batch at a time. It returns a channel that is
// closed when they are applied or given up, or nil if the log has them all.
func (s *ownedShard) storeInquiry() <-chan struct{} {
	q := &s.inquiry
	switch {
	case q.changed == nil:
		return q.inFlight
	case q.inFlight != nil:
		return q.next
	}
	writes := q.encodeChanges()
	q.inFlight, q.changed, q.next = q.next, nil, nil
	go func() {
		// If that fails, events run all the same: the inquiry must never stop a shard.
		_ = s.submitDurably(actor.ID{}, s.h.stop, s.h.opts.CommitTimeout,
			func(waiter any) ([]tenure.Action, error) { return s.note(nil, waiter, writes...) })
		s.h.trials.mu.Lock()
		defer s.h.trials.mu.Unlock()
		close(q.inFlight)
		q.inFlight, q.counted = nil, true
		s.storeInquiry()
	}()
	return q.inFlight
}
