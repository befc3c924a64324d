package replica

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/turns"
	"github.com/ringfence/ringfence/store/replica/internal/pace"
	"github.com/ringfence/ringfence/store/shard"
)

// largeBatches lets large batches into the logs only as fast as the links and the disk take them.
// Nothing overtakes within a log, so a backlog there would hold up every object of the shard. Here
// it holds up only the objects that cause it.
type largeBatches struct {
	arrived int64         // bytes of those submitted in this round; for the driver's goroutine only
	disk    pace.Disk     // likewise
	commits pace.Commits  // likewise
	now     time.Duration // of this round; likewise

	mu      sync.Mutex
	waiting turns.Order[*largeBatch]
	granted int64 // bytes that have had their turn, and have not reached the links yet
	demand  int64 // of the fullest link, or the disk
}

type largeBatch struct {
	lease *lease
	bytes int64
	turn  chan struct{}
}

var _ shard.Pacer = (*lease)(nil)

// RequestTurn implements shard.Pacer.
func (l *lease) RequestTurn(bytes int) (turn <-chan struct{}, cancel func()) {
	if l.group.strained.Load() {
		return l.d.shortage.requestTurn(l.d.now(), bytes)
	}
	q := &l.d.large
	q.mu.Lock()
	defer q.mu.Unlock()
	if l.ended() != nil {
		return nil, nil
	}
	if q.waiting.Len() == 0 && q.granted < q.demand {
		q.granted += int64(bytes)
		return nil, nil
	}
	b := &largeBatch{l, int64(bytes), make(chan struct{})}
	q.waiting.Add(b, b.bytes)
	l.d.inbox.signal()
	return b.turn, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.waiting.Remove(b)
	}
}

func (d *Driver) noteLargeBatch(s submission) {
	if s.bytes < shard.LargeBatchBytes {
		d.large.commits.NoteSmall(d.at)
		return
	}
	var trip time.Duration
	for _, o := range d.out {
		trip = max(trip, o.sender.RoundTrip())
	}
	l, pos := s.l, s.pos
	d.large.arrived += s.bytes
	d.large.commits.Begin(d.now(), l.group.id, s.bytes, trip+time.Duration(d.disk.lastSync.Load()),
		func() bool { return l.applied.Load() >= pos || l.ended() != nil })
}

// measureDemand returns how many more bytes the disks take, here and at the followers.
func (q *largeBatches) measureDemand() int64 {
	return q.commits.Limit(q.now, min(q.disk.Demand(), q.commits.Demand()))
}

// forgetGrants runs with each tick, because a batch may never come after its turn.
func (q *largeBatches) forgetGrants() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.granted = 0
}

// timeLargeWrites measures how long the disk takes for the large batches of this round.
func (d *Driver) timeLargeWrites() {
	if q := &d.large; q.arrived > 0 {
		w := q.disk.Begin(d.at, q.arrived, time.Duration(d.disk.lastSync.Load()))
		d.disk.add(appendJob{flushed: func() { q.disk.End(d.at, w) }})
		d.disk.submit()
	}
}

// grantTurns lets as many batches go as the links and the disk have demand for.
func (d *Driver) grantTurns() {
	d.timeLargeWrites()
	q := &d.large
	q.now = d.at
	q.commits.Update(d.at)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.granted, q.arrived, q.demand = max(q.granted-q.arrived, 0), 0, q.measureDemand()
	for _, o := range d.out {
		if d.delivers(o) {
			q.demand = min(q.demand, o.sender.Demand())
		}
	}
	q.grantInOrder((*member).measureDemand)
}

// demandFunc is the type of member.measureDemand.
type demandFunc func(*member) (majority, all int64)

// grantInOrder grants turns until a batch must wait. Call it with the lock held.
func (q *largeBatches) grantInOrder(measure demandFunc) {
	for b, ok := q.waiting.Peek(); ok; b, ok = q.waiting.Peek() {
		if b.lease.ended() == nil {
			if majority, _ := measure(b.lease.group); q.granted >= min(majority, q.measureDemand()) {
				q.grantOnFreeLinks(measure)
				return
			}
			q.granted += b.bytes
		}
		q.waiting.Pop()
		close(b.turn)
	}
}

// grantOnFreeLinks lets batches pass one that waits, if all their links have demand. If a majority
// were enough, they could keep the links full that the first one waits for.
func (q *largeBatches) grantOnFreeLinks(measure demandFunc) {
	for q.granted < q.measureDemand() {
		b, ok := q.waiting.PeekFunc(func(b *largeBatch) bool {
			if b.lease.ended() != nil {
				return true
			}
			_, all := measure(b.lease.group)
			return q.granted < all
		})
		if !ok {
			return
		}
		q.granted += b.bytes
		q.waiting.Remove(b)
		close(b.turn)
	}
}

// measureDemand returns for how many bytes the links to a majority of the group have demand, so
// that one slow follower slows no writer, and the same for all. If too few links tell, there is no
// limit.
func (m *member) measureDemand() (majority, all int64) {
	voters, demands := m.g.Voters(), make([]int64, 0, 8)
	for _, o := range m.d.out {
		if m.d.delivers(o) && slices.ContainsFunc(m.nodes, func(a address) bool {
			return a.node == o.to && slices.Contains(voters, uint64(a.replica))
		}) {
			demands = append(demands, o.sender.Demand())
		}
	}
	need := len(voters) / 2
	if need == 0 || need > len(demands) {
		return math.MaxInt64, math.MaxInt64
	}
	slices.Sort(demands)
	return demands[len(demands)-need], demands[0]
}
