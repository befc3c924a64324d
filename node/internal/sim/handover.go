package sim

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/node/internal/handover/move"
	"github.com/ringfence/ringfence/ring"
)

// handingOver is a planned move of a shard. Package move decides its steps.
type handingOver struct {
	move.Move
	to      uint64 // the replica that takes over
	stops   bool   // its node is stopping
	stepped uint64 // number of steps; timers of earlier steps are void
	busy    bool   // a step is in progress
}

// handOver gives the shard to another replica. limit is the time by which a stopping node must be
// done, or 0 if the node goes on.
func (s *serving) handOver(to uint64, limit time.Duration) {
	if s.move != nil {
		return
	}
	s.move = &handingOver{Move: move.Begin(s.r.n.w.now), to: to}
	if limit != 0 {
		s.move.Move, s.move.stops = move.Stop(s.r.n.w.now, limit), true
	}
	s.stepMove()
}

// stepMove executes the next steps of the move, and schedules the next check.
func (s *serving) stepMove() {
	m, n := s.move, s.r.n
	if m == nil || m.busy || s.r.own.serve != s {
		return
	}
	m.busy = true
	defer func() { m.busy = false }()
	for {
		paused := s.t.Draining()
		do, again := m.Step(n.w.now,
			move.Facts{Able: slices.Contains(s.r.g.Filled(), replicaID(m.to)),
				Hope: m.stops, Paused: paused, Quiet: s.t.Quiet()})
		switch do {
		case move.Drain:
			s.t.DrainSoon(m.Calls())
		case move.DrainNow:
			s.t.Drain()
		case move.Resume:
			n.w.checkPause(s)
			s.do(s.t.Resume(nil))
		case move.Drop:
			s.move = nil
			s.do(s.t.Resume(nil))
		case move.Cancel:
			s.cancelRunning()
			s.pass(m.to)
		case move.Pass:
			s.pass(m.to)
		}
		if s.t.Draining() != paused {
			n.alarms.Pause(ring.ShardID(s.r.group-1), s.token, !paused)
			n.wakeAlarms()
			s.pausePost(!paused)
			if s.move != nil {
				continue
			}
		}
		if s.move != nil {
			s.stepLater(again)
		}
		return
	}
}

func (s *serving) stepLater(at time.Duration) {
	m, n := s.move, s.r.n
	m.stepped++
	mine, inc := m.stepped, n.inc
	n.w.after(at-n.w.now, func() {
		n.do(inc, func() {
			if s.move == m && m.stepped == mine {
				s.stepMove()
				n.drain(s.r)
			}
		})
	})
}

func (s *serving) pass(to uint64) {
	s.move = nil
	if s.r.g.HandOver(replicaID(to)) {
		s.r.n.w.stats.Released++
		s.r.n.w.slowdown.notePlanned(s.r.group)
	}
}

// cancelRunning cancels the events that still run when their node must stop.
func (s *serving) cancelRunning() {
	type code interface{ panics() }
	var late []code
	s.t.EachRunning(func(ev *tenure.Event) { late = append(late, ev.Data.(code)) })
	for _, u := range late {
		u.panics()
	}
}
