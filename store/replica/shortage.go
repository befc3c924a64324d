package replica

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	// lastingShortage is how long a disk must be short before its logs give way, even if a backup
	// or an absent replica lacks them. Most shortages end sooner, when the garbage has gone.
	lastingShortage = 10 * time.Second
	// shortageMemory is how long a shard stays shard.SpaceWasShort.
	shortageMemory = 10 * time.Minute

	// For strainTime after a voter has become short, a node's large batches go at strainRate.
	strainTime = 30 * time.Second
	strainRate = 1 << 20 // bytes a second
	// strainQueue bounds the wait for a turn. Owners give up after that, and so must the queue.
	strainQueue = 5 * time.Second
)

// shortage is what the driver knows of the free space. Only its goroutine uses it, except for
// requestTurn.
type shortage struct {
	own    store.Pressure
	since  time.Duration // when own last changed
	news   bool          // a pulse has come from a node that is short
	recent bool          // a shard was not ample at the last check

	nextTurn atomic.Int64 // in the driver's time
}

// requestTurn is shard.Pacer for a shard that is strained.
func (s *shortage) requestTurn(now time.Duration, bytes int) (<-chan struct{}, func()) {
	var wait time.Duration
	for taken := false; !taken; {
		next := s.nextTurn.Load()
		wait = min(max(time.Duration(next)-now, 0), strainQueue)
		taken = s.nextTurn.CompareAndSwap(next,
			int64(now+wait+time.Duration(bytes)*time.Second/strainRate))
	}
	turn := make(chan struct{})
	t := time.AfterFunc(wait, func() { close(turn) })
	return turn, func() { t.Stop() }
}

func (s *shortage) isLasting(now time.Duration) bool {
	return s.own == store.PressureShort && now-s.since >= lastingShortage
}

// checkSpace publishes the Space of each shard. It acts on news in the same round, because writes
// that come in the meantime use up the reserve.
func (d *Driver) checkSpace(now time.Duration, ticked bool) {
	if d.cfg.Engine == nil { // the driver only serves links
		return
	}
	s, own := &d.shortage, d.cfg.Engine.Pressure()
	if own == s.own && !s.news && !(ticked && (s.recent || own != store.PressureNone)) {
		return
	}
	if own != s.own {
		s.own, s.since = own, now
		d.pulse.monitor.NoteSpace(own == store.PressureShort)
		d.pulse.monitor.AnnounceShortage(now, d.pulse.send)
	}
	s.news, s.recent = false, false
	for _, m := range d.order {
		space := m.judgeSpace(now)
		m.space.Store(uint32(space))
		m.strained.Store(m.judgeStrain(now) && space != shard.SpaceShort)
		s.recent = s.recent || space != shard.SpaceAmple || m.strainedUntil != 0
	}
}

// judgeStrain reports whether a voter has lately become short. Equal disks differ by their garbage,
// so one is short before the others. At full speed, it would be full before it has cleaned up, or
// before they are short too. If it stays short, the cause is another, and writes speed up again.
func (m *member) judgeStrain(now time.Duration) bool {
	if !hearsShortVoter(m.g.Voters(), m.judgeVoter) {
		m.strainedUntil = 0
	} else if m.strainedUntil == 0 {
		m.strainedUntil = now + strainTime
	}
	return now < m.strainedUntil
}

func (m *member) judgeVoter(voter uint64) (short, heard bool) {
	node, _ := m.nodes.of(ring.ReplicaID(voter))
	return m.d.pulse.monitor.JudgeSpace(node)
}

func (m *member) judgeSpace(now time.Duration) shard.Space {
	switch {
	case lacksRoom(m.g.Voters(), countSilentAsShort(m.g.Voters(), m.judgeVoter)):
		m.shortUntil = now + shortageMemory
		return shard.SpaceShort
	case now < m.shortUntil:
		return shard.SpaceWasShort
	case m.d.shortage.own != store.PressureNone:
		return shard.SpaceLow
	}
	return shard.SpaceAmple
}

// voterJudge reports what a voter has last said of its space, and whether that was lately.
type voterJudge func(voter uint64) (short, heard bool)

func hearsShortVoter(voters []uint64, judge voterJudge) bool {
	return slices.ContainsFunc(voters, func(voter uint64) bool {
		short, heard := judge(voter)
		return short && heard
	})
}

// countSilentAsShort returns the argument of lacksRoom. A silent voter counts as it last said: it
// may have ended because its disk was full. But once a voter that is heard is short, the room of a
// silent one does not count. It takes no writes, so the short disk would fill up, and end the
// majority.
func countSilentAsShort(voters []uint64, judge voterJudge) func(voter uint64) bool {
	isNeeded := hearsShortVoter(voters, judge)
	return func(voter uint64) bool {
		short, heard := judge(voter)
		return short || isNeeded && !heard
	}
}

// lacksRoom reports whether the voters that are not short are no majority. One full disk among
// three must not stop the writes that the other two can take.
func lacksRoom(voters []uint64, isShort func(voter uint64) bool) bool {
	roomy := slices.DeleteFunc(slices.Clone(voters), isShort)
	return len(voters) > 0 && len(roomy) <= len(voters)/2
}

// Space implements shard.SpaceGauge.
func (l *lease) Space() shard.Space { return shard.Space(l.group.space.Load()) }
