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
		round := min(max(time.Since(began)/8, 300*time.Millisecond), 30*time.Second)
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
