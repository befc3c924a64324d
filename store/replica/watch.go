package replica

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/internal/outage"
	"github.com/ringfence/ringfence/store/shard"
)

// The driver times what its groups fail to do, for doctor. It decides nothing by these times. A
// voter is timed by its leader, and the clocks outlast a leadership. Otherwise a node that keeps
// restarting, or leaders that keep changing, would hide a failure for ever.

const (
	watchPause = time.Second
	// progressTime is how long a log may wait for its next entry, and still count as only slow.
	progressTime = 5 * time.Second
	// maxFailedSends is how many snapshots for a replica may fail in a row before the bytes of
	// the next no longer count as progress.
	maxFailedSends = 3
)

// Outage is how long a group, or one of its voters, has been failing.
type Outage struct {
	Group  ring.GroupID
	Voter  ring.NodeID // it does not follow; 0 if the group takes no writes
	Silent bool        // the voter does not answer
	Behind bool        // the voter lacks entries, and gets none
	Leads  bool        // this node leads the group
	For    time.Duration
}

// Observations is what a driver has seen of its groups.
type Observations struct {
	Outages []Outage
	// SinceFill is the time since the receiver of a snapshot has advanced; 0 if none ever has.
	SinceFill time.Duration
}

// driverWatch belongs to the driver's goroutine, except for at.
type driverWatch struct {
	at       atomic.Int64 // of the last look, in the driver's time
	filledAt time.Duration
}

type groupWatch struct {
	writes      logWatch
	voters      []voterWatch
	failedSends map[ring.ReplicaID]int
}

type voterWatch struct {
	logWatch
	replica ring.Replica
	heard   bool
	behind  bool
}

// logWatch follows an index that must grow while work waits.
type logWatch struct {
	clock   outage.Clock
	index   uint64
	movedAt time.Duration
}

// advance records an index, and reports whether it has lately grown or had no need to.
func (w *logWatch) advance(now time.Duration, index uint64, isComplete bool) bool {
	if index > w.index || isComplete {
		w.index = index
		w.movedAt = now
	}
	return now-w.movedAt < progressTime
}

// Observations returns the present ones. Safe from any goroutine.
func (d *Driver) Observations(ctx context.Context) (Observations, error) {
	var o Observations
	err := d.on(ctx, func() error {
		now := d.now()
		d.watchGroups(now)

		if d.watch.filledAt != 0 {
			o.SinceFill = max(now-d.watch.filledAt, 1)
		}
		for _, m := range d.order {
			o.Outages = append(o.Outages, m.outages()...)
		}
		return nil
	})
	if err != nil {
		return Observations{}, err // the driver may still write to o
	}
	return o, nil
}

// Unobserved returns the time since the driver last looked at its groups. It exceeds a second or
// two only if the driver is stuck. Safe from any goroutine.
func (d *Driver) Unobserved() time.Duration {
	if at := time.Duration(d.watch.at.Load()); at != 0 {
		return d.now() - at
	}
	return 0
}

func (d *Driver) tickWatch(now time.Duration) {
	if now-time.Duration(d.watch.at.Load()) >= watchPause {
		d.watchGroups(now)
	}
}

func (d *Driver) watchGroups(now time.Duration) {
	// Nothing is known of the time for which the process was paused.
	span := min(now-time.Duration(d.watch.at.Swap(int64(now))), 2*watchPause)

	for _, m := range d.order {
		m.watchWrites(now, span)
		m.watchVoters(now, span)
	}
}

func (m *member) watchWrites(now, span time.Duration) {
	w := &m.watch.writes
	works := !m.halted && m.g.Leader() != 0
	advances := w.advance(now, m.g.Applied(), m.g.Waiting() == 0)
	if works && m.g.Leads() {
		isFull := m.id != ring.SystemGroup && shard.Space(m.space.Load()) == shard.SpaceShort
		works = m.g.IsOpen() && advances && !isFull
	}

	w.clock.Observe(now, span, !works && slices.Contains(m.g.Voters(), uint64(m.self)))
}

func (m *member) watchVoters(now, span time.Duration) {
	w := &m.watch
	if m.halted || !m.g.Leads() || m.spec == nil {
		for i := range w.voters {
			w.voters[i].clock.EndEpisode()
		}
		return
	}

	maps.DeleteFunc(w.failedSends, func(r ring.ReplicaID, _ int) bool {
		p, isMember := m.g.Progress(r)
		return !isMember || p.Match >= m.g.Applied()
	})
	w.voters = slices.DeleteFunc(w.voters,
		func(v voterWatch) bool { return !slices.Contains(m.spec.Replicas, v.replica) })
	for _, r := range m.spec.Replicas {
		if r.Role != ring.Voter || r.ID == m.self {
			continue
		}

		v := w.voter(r)
		p, _ := m.g.Progress(r.ID)
		if p.Heard && !v.heard {
			v.clock.EndEpisode() // a node that has returned needs time to catch up
		}
		v.heard = p.Heard
		v.behind = !v.advance(now, p.Match, p.Match >= m.g.Applied())
		v.clock.Observe(now, span, v.behind || !m.g.CountsOn(r.ID))
	}
}

// voter returns the watch of a replica, which it adds if there is none.
func (w *groupWatch) voter(r ring.Replica) *voterWatch {
	i := slices.IndexFunc(w.voters, func(v voterWatch) bool { return v.replica == r })
	if i < 0 {
		i = len(w.voters)
		w.voters = append(w.voters, voterWatch{replica: r})
	}
	return &w.voters[i]
}

// noteFill records that the receiver of a snapshot has advanced.
func (m *member) noteFill(r ring.ReplicaID) {
	if m.watch.failedSends[r] < maxFailedSends {
		m.d.watch.filledAt = m.d.at
	}
}

func (w *groupWatch) noteFailedSend(r ring.ReplicaID) {
	if w.failedSends == nil {
		w.failedSends = map[ring.ReplicaID]int{}
	}
	w.failedSends[r]++
}

// stuckVoters counts the voters that answer, but take no entries. They are of no use to a majority.
func (m *member) stuckVoters() (n int) {
	for _, v := range m.watch.voters {
		if v.behind && v.clock.Total() >= progressTime && m.g.CountsOn(v.replica.ID) {
			if p, _ := m.g.Progress(v.replica.ID); p.Match <= v.index && p.Match < m.g.Applied() {
				n++
			}
		}
	}
	return n
}

func (m *member) outages() (all []Outage) {
	leads := !m.halted && m.g.Leads()
	if t := m.watch.writes.clock.Total(); t > 0 {
		all = append(all, Outage{Group: m.id, Leads: leads, For: t})
	}
	for _, v := range m.watch.voters {
		if t := v.clock.Total(); t > 0 && leads {
			all = append(all, Outage{Group: m.id, Voter: v.replica.Node, Silent: !v.heard,
				Behind: v.behind, Leads: true, For: t})
		}
	}
	return all
}
