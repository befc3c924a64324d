package replica

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/internal/catchup"
)

const (
	// assumedFree stands in for the free space of a disk that does not report it.
	assumedFree = 4 << 30
	// filledLag is how many bytes of the log a receiver may lack and still count as filled.
	filledLag = 8 << 20
)

var (
	errLeadsNoMore = errors.New("this replica no longer leads the group")
	errNotNeeded   = errors.New("the receiver no longer needs this snapshot")
)

// receiver is a replica for which Raft has requested a snapshot, until it has caught up with the
// log: see package catchup. Only the driver's goroutine uses it.
type receiver struct {
	replica ring.ReplicaID
	node    ring.NodeID
	src     *SnapshotSource
	since   time.Duration
	offered uint64 // the index that Raft believes the snapshot to have: see member.offerSnapshot
	// keepAfter is the index after which it needs the log, or keepNothing while the snapshot waits.
	keepAfter uint64
	delivered bool
	judge     catchup.Receiver
}

// freeSpace caches the free bytes of the disk, for which the driver's goroutine must not wait.
type freeSpace struct {
	bytes     atomic.Int64
	measuring atomic.Bool
}

func (d *Driver) measureFreeSpace() {
	disk := d.cfg.Engine.Disk()
	if disk.Total == 0 {
		disk.Free = assumedFree
	}
	d.space.bytes.Store(int64(min(disk.Free, 1<<60)))
}

func (m *member) findReceiver(id ring.ReplicaID) *receiver {
	for _, r := range m.receivers {
		if r.replica == id {
			return r
		}
	}
	return nil
}

// Laggard is a replica that answers its leader, but needs a snapshot or the log after one.
type Laggard struct {
	Group ring.GroupID
	Node  ring.NodeID
	For   time.Duration
}

// Laggards returns those of the groups that this node leads. Safe from any goroutine.
func (d *Driver) Laggards(ctx context.Context) ([]Laggard, error) {
	var all []Laggard
	err := d.on(ctx, func() error {
		for _, m := range d.order {
			for _, r := range m.receivers {
				if p, _ := m.g.Progress(r.replica); p.Heard {
					all = append(all, Laggard{m.id, r.node, d.at - r.since})
				}
			}
		}
		return nil
	})
	if err != nil {
		return nil, err // the driver may still write to all
	}
	return all, nil
}

// dropReceiver stops a receiver's snapshot, and keeps no more log for it.
func (m *member) dropReceiver(r *receiver, why error) {
	r.src.cancel(why)
	m.receivers = slices.DeleteFunc(m.receivers, func(o *receiver) bool { return o == r })
}

// endSends drops all receivers.
func (m *member) endSends(why error) {
	for len(m.receivers) > 0 {
		m.dropReceiver(m.receivers[0], why)
	}
}

// giveUp drops a receiver. Raft requests another snapshot if the replica answers and needs one.
func (m *member) giveUp(r *receiver, why error) {
	m.d.cfg.Logger.Warn("a snapshot was not delivered; it will be tried again",
		"group", m.id, "to", r.node, "error", why)
	m.watch.noteFailedSend(r.replica)
	m.dropReceiver(r, why)
	m.guard(func() { m.g.ReportSnapshot(r.replica, false) })
}

// keepForReceivers returns the index after which receivers need the log, or keepNothing.
func (m *member) keepForReceivers() uint64 {
	index := uint64(keepNothing)
	for _, r := range m.receivers {
		index = min(index, r.keepAfter)
	}
	return index
}

// isCatchingUp reports whether a replica still lacks much of the log after its snapshot. The Group
// counts only entries, which may be large. Promoted now, the replica could hold up commits, and
// after a hand-over it would need another snapshot.
func (m *member) isCatchingUp(id ring.ReplicaID) bool {
	r := m.findReceiver(id)
	return r != nil && m.log.measureRange(r.keepAfter, m.g.Applied()) > filledLag
}

// measureKept returns the number of the entries after an index, and their space on disk.
func (m *member) measureKept(index uint64) (entries, bytes int64) {
	n, size := m.log.after(index)
	return int64(n), int64(size + n*keepEntryBytes)
}

// tickReceivers judges all receivers, and slows or releases the writers of their shards.
func (d *Driver) tickReceivers() {
	budget, slowed := catchup.Budget{Free: d.space.bytes.Load()}, int64(0)
	for _, m := range d.order {
		if index := m.keepForReceivers(); index != keepNothing {
			_, bytes := m.measureKept(index)
			budget.Kept, budget.Logs = budget.Kept+bytes, budget.Logs+1
		}
	}
	for _, m := range d.order {
		if len(m.receivers) > 0 || m.slowed {
			m.brakeWriters(m.judgeReceivers(budget))
			if m.slowed {
				slowed++
			}
		}
	}
	d.stats.keptLog.Store(budget.Kept)
	d.stats.slowed.Store(slowed)
	if budget.Logs > 0 && d.ticks%compactTicks == 0 && !d.space.measuring.Swap(true) {
		go func() {
			defer d.space.measuring.Store(false)
			d.measureFreeSpace()
		}()
	}
}

// judgeReceivers returns the verdict on the receiver that is furthest behind, of those that slow
// the writers.
func (m *member) judgeReceivers(budget catchup.Budget) (verdict catchup.Verdict) {
	_, kept := m.measureKept(m.keepForReceivers())
	oldest := uint64(keepNothing)
	for _, r := range slices.Clone(m.receivers) {
		if v := m.judgeReceiver(r, budget.Allot(kept)); v.GiveUp != nil {
			m.giveUp(r, v.GiveUp)
		} else if v.Slow && r.keepAfter < oldest {
			verdict, oldest = v, r.keepAfter
		}
	}
	return verdict
}

// judgeReceiver notes a receiver's progress, and drops it if it has left or caught up.
func (m *member) judgeReceiver(r *receiver, budget int64) catchup.Verdict {
	p, isMember := m.g.Progress(r.replica)
	waits, installed := r.keepAfter == keepNothing, r.delivered && p.Match >= r.keepAfter
	if !isMember || waits && !p.NeedsSnapshot ||
		installed && m.log.measureRange(p.Match, m.g.Applied()) <= int64(m.d.logBytes()/4) {
		m.dropReceiver(r, errNotNeeded)
		return catchup.Verdict{}
	}
	if waits {
		return catchup.Verdict{}
	}
	s := catchup.Sample{Now: m.d.at, Budget: budget, Progress: r.src.progress.Swap(0),
		Installed: installed, Heard: p.Heard}
	if installed {
		s.Progress += m.log.measureRange(r.keepAfter, p.Match)
		r.keepAfter = p.Match
	}
	if s.Progress > 0 {
		m.noteFill(r.replica)
	}
	s.Entries, s.Bytes = m.measureKept(r.keepAfter)
	return r.judge.Judge(s)
}

// brakeWriters passes a verdict to the lease. Writers wait before they submit, because a queue in
// the Group would hold up the backup's marks and hand-overs. The system shard is never slowed.
func (m *member) brakeWriters(v catchup.Verdict) {
	l := m.lease
	if _, isShard := m.id.Shard(); l == nil || !isShard {
		m.slowed = false
		return
	}
	if v.Slow && !m.slowed {
		m.d.cfg.Logger.Warn("a shard's writes are slowed until a replica has caught up",
			"advice", "free disk space on this node, or raise --snapshot-rate", "group", m.id)
	}
	m.slowed = v.Slow
	l.mu.Lock()
	retry := l.brake.Follow(v, m.d.cfg.Timing.Tick)
	l.mu.Unlock()
	if retry { // after ErrBusy, an owner retries at the next Applied, and no batch may be in flight
		m.owner.Applied(l.shard, l.token, l.applied.Load())
	}
}
