package host

import (
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/work"
)

// A deployment changes a Worker's code, but neither the executable nor the shard's owner. So the
// owner follows the version of each such object in quarantine.

// versionPoll is the time between two looks at that version.
const versionPoll = 500 * time.Millisecond

// Code says whose code an object runs. The zero value stands for a Go class of the program.
type Code struct {
	Builtin  bool   // only Ringfence's own, as in a D1 database
	Deployed bool   // a Worker's
	Version  string // of the Worker, for this object; empty if the node knows none
}

func (h *Host) codeOf(id actor.ID) Code {
	if h.opts.Code == nil {
		return Code{}
	}
	return h.opts.Code(id)
}

// remedy says what to do about code that crashes nodes.
func (c Code) remedy() string {
	switch {
	case c.Deployed:
		return "correct the Worker and deploy it, or roll it back: another version runs at once"
	case c.Builtin:
		return "send this store smaller requests, or give the nodes more memory; " +
			"deploying a Worker does not end the wait"
	}
	return "correct the class and deploy it: restart the nodes with the new build"
}

// reviewVersion ends the quarantine of an object that would now run another version. It reports
// whether the object is still in quarantine.
func (s *ownedShard) reviewVersion(id actor.ID) bool {
	s.mu.Lock()
	x := s.probation.records[id]
	if x == nil || !x.Quarantined(nowMilli()) {
		s.mu.Unlock()
		return false
	}

	rec := x.WithVersion(s.h.codeOf(id).Version)
	if rec == x.Record {
		s.mu.Unlock()
		return true
	}

	x.Record = rec
	out, _ := s.note(nil, nil, crashWrite(id, &rec)) // if not, the next owner compares again
	s.applyLocked(out)
	s.do(out)

	if rec.Until == 0 {
		s.h.log.Info("an object leaves its quarantine, because its Worker has another version",
			"object", id, "version", rec.Version)
	}
	return rec.Until != 0
}

// awaitVersion reviews an object until its quarantine is over, and then wakes its due work.
func (s *ownedShard) awaitVersion(id actor.ID) {
	for quarantined := true; quarantined && !s.over.Load(); {
		quarantined = s.reviewVersion(id)

		// The last pause lets a delivery that was just refused return to the scheduler.
		select {
		case <-time.After(versionPoll):
		case <-s.h.stop:
			return
		}
	}

	s.h.withAlarms(func(a *alarm.Schedule) {
		a.Resume(s.lease.Shard(), s.lease.Token(), id)
		a.Resume(s.lease.Shard(), s.lease.Token(), work.Slot(id, work.PartSchedules))
	})
}
