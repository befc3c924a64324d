package host

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/quarantine"
)

// Process is one run of a node.
type Process = quarantine.Process

// Processes knows the processes of the cluster's nodes.
type Processes interface {
	Self() Process
	// Lives reports whether p answers now. A node that was started again is another process.
	Lives(ctx context.Context, p Process) bool
}

// Outages is implemented by Processes that can tell an outage of the cluster from a crash.
type Outages interface {
	// EndedWithAll reports whether all other processes ended at about the same time as p.
	EndedWithAll(p Process) bool
}

func (h *Host) endedWithAll(p Process) bool {
	outages, ok := h.opts.Processes.(Outages)
	return ok && outages.EndedWithAll(p)
}

const (
	askPause = 300 * time.Millisecond // the least time between two requests to a silent owner
	// answerTime is how long that owner may take before the log blames an object for its death.
	answerTime = 3 * time.Second
)

// reportQuarantines logs the new quarantines of ids, unless their last owner answers. An owner
// often loses a shard without dying, and the error would send its reader after a bug that does not
// exist. The report outlasts the tenure, because the next owner does not repeat it.
func (s *ownedShard) reportQuarantines(records map[actor.ID]*crashRecord, ids []actor.ID) {
	byOwner := map[Process]map[actor.ID]quarantine.Record{}
	for _, id := range ids {
		rec := records[id].Record
		if byOwner[rec.Process] == nil {
			byOwner[rec.Process] = map[actor.ID]quarantine.Record{}
		}
		byOwner[rec.Process][id] = rec
	}

	for p, blamed := range byOwner {
		go func() {
			if s.h.answersSoon(p) {
				return
			}
			for id, rec := range blamed {
				s.h.log.Error("an object may end the process that runs it",
					"effect", s.h.quarantineText(id, &rec), "object", id, "method", rec.Method,
					"deaths", rec.Deaths)
			}
		}()
	}
}

// answersSoon reports whether p answers within answerTime, and before the host stops.
func (h *Host) answersSoon(p Process) bool {
	if h.opts.Processes == nil || p == (Process{}) {
		return false
	}

	ctx, cancel := context.WithTimeout(context.Background(), answerTime)
	defer cancel()
	for !h.opts.Processes.Lives(ctx, p) {
		select {
		case <-time.After(askPause):
		case <-ctx.Done():
			return false
		case <-h.stop:
			return false
		}
	}
	return true
}

// presumedDead returns the objects in quarantine by the owner whose silence has put them there.
// Call it with the lock held.
func (s *ownedShard) presumedDead() map[Process][]actor.ID {
	all, now := map[Process][]actor.ID{}, nowMilli()
	for id, x := range s.probation.records {
		if x.Quarantined(now) && x.Process != (Process{}) {
			all[x.Process] = append(all[x.Process], id)
		}
	}
	return all
}

// awaitLife asks p, ever more rarely, for as long as objects are in quarantine because of it. A new
// owner cannot tell a crash from a cut network or a paused machine, except by a later answer.
func (s *ownedShard) awaitLife(p Process) {
	for began := time.Now(); !s.over.Load(); {
		s.mu.Lock()
		waiting := len(s.presumedDead()[p])
		s.mu.Unlock()
		if waiting == 0 {
			return
		}
		round := min(max(time.Since(began)/8, askPause), 30*time.Second)
		ctx, cancel := context.WithTimeout(context.Background(), round)
		go func() {
			if s.h.opts.Processes.Lives(ctx, p) {
				s.acquit(p)
			}
		}()
		select {
		case <-ctx.Done():
			cancel()
		case <-s.h.stop:
			cancel()
			return
		}
	}
}

// acquit ends the quarantine of the objects that were blamed for the death of p.
func (s *ownedShard) acquit(p Process) {
	var buf acts
	s.mu.Lock()
	out, ids := buf[:0], s.presumedDead()[p]
	for _, id := range ids {
		x := s.probation.records[id]
		x.Record = x.Lives(nowMilli())
		if s.pardon(id) {
			x.Deaths = 0 // the earlier ones were only guesses, which this one seemed to confirm
		}
		out, _ = s.note(out, nil, crashWrite(id, &x.Record)) // if not, the next owner asks
		s.h.withAlarms(func(a *alarm.Schedule) { a.Resume(s.lease.Shard(), s.lease.Token(), id) })
	}
	s.applyLocked(out)
	s.do(out)
	for _, id := range ids {
		s.h.log.Info("an object leaves its quarantine, because its last owner is alive",
			"object", id, "owner", p.Node)
	}
}
