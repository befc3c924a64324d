package replica

import (
	"cmp"
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/internal/catchup"
	"github.com/ringfence/ringfence/store/shard"
)

// lease is one token of one shard on this node. The driver's goroutine updates until, and the
// owner's goroutines read it. A lease never becomes valid again after its end: a new token gets a
// new lease.
type lease struct {
	stored    *store.StateReader
	unflushed unflushedWrites // overlays stored
	keys      leaseKeys
	d         *Driver
	group     *member
	shard     ring.ShardID
	token     shard.Token
	epoch     ring.Epoch
	orphan    bool

	until atomic.Int64 // driver's time in ns: see group.Group.LeaseUntil
	over  chan struct{}
	why   atomic.Pointer[shard.MovedError] // set before over is closed

	mu      sync.Mutex // keeps batches in the order of their numbers until the inbox has them
	pos     uint64
	brake   catchup.Brake // guarded by mu: see member.brakeWriters
	applied atomic.Uint64 // the lease reads the batches up to this one
	waiting atomic.Int64  // bytes that have not reached the Group yet

	staysUntil atomic.Int64 // by Driver.now: see handOverIfUnreadable
}

func (l *lease) Shard() ring.ShardID { return l.shard }
func (l *lease) Token() shard.Token  { return l.token }
func (l *lease) Epoch() ring.Epoch   { return l.epoch }
func (l *lease) Orphaned() bool      { return l.orphan }

// ended returns a *shard.MovedError if the lease has ended.
//
// Every read ends with this check. After the end of a lease its unflushed writes stay as they are,
// while the stored state under them follows the next owner. Together they show a state that never
// existed. A check before the read is not enough, because the lease may end during it.
func (l *lease) ended() error {
	if why := l.why.Load(); why != nil {
		return why
	}
	return nil
}

func (l *lease) Get(key []byte) ([]byte, bool, error) {
	if l.lacks(key) {
		return nil, false, l.ended()
	}
	value, ok, err := l.unflushed.get(l.stored, key)
	l.handOverIfUnreadable(err)
	if why := l.ended(); why != nil {
		return nil, false, why
	}
	if !ok && err == nil {
		l.missed()
	}
	return value, ok, err
}

func (l *lease) Scan(start, end []byte, reverse bool, fn func(key, value []byte) bool) error {
	err := l.unflushed.scan(l.stored, start, end, reverse, func(key, value []byte) bool {
		return l.why.Load() == nil && fn(key, value)
	})
	l.handOverIfUnreadable(err)
	return cmp.Or(l.ended(), err)
}

// View implements shard.Viewer.
func (l *lease) View() (shard.View, error) {
	v, err := l.unflushed.view(l.stored)
	if why := l.ended(); why != nil {
		if err == nil {
			_ = v.Close() // the end of the lease is what matters
		}
		return nil, why
	}
	return v, err
}

func (l *lease) Proves() bool { return l.d.cfg.Clock }

func (l *lease) Valid() bool {
	return l.why.Load() == nil && int64(l.d.leaseNow()-l.d.start) < l.until.Load()
}

func (l *lease) Check(ctx context.Context) error {
	if l.Valid() {
		return nil
	}
	for {
		if why := l.why.Load(); why != nil {
			return why
		}
		// No majority has responded in time. If it stays silent, Raft gives up leadership. If it
		// stays late, this node steps aside, unless the others are as slow: see package pulse.
		t := time.NewTimer(l.d.cfg.Timing.Tick)
		select {
		case <-ctx.Done():
			t.Stop()
			return context.Cause(ctx)
		case <-l.over:
			t.Stop()
		case <-t.C:
			if l.Valid() {
				return nil
			}
		}
	}
}

func (l *lease) Commit(writes []shard.Write) (uint64, error) {
	if err := shard.CheckBatch(writes); err != nil {
		return 0, err
	}
	size := int64(0)
	for i := range writes {
		size += int64(shard.WriteSize(&writes[i]))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.why.Load() != nil {
		return 0, shard.ErrTokenEnded
	}
	if w := l.waiting.Load() + l.group.queued.Load(); w > 0 &&
		w+size > int64(l.d.cfg.Limits.Queue) || !l.brake.Admit(size, size < shard.LargeBatchBytes) {
		return 0, shard.ErrBusy
	}
	l.noteKeys(writes)
	l.waiting.Add(size)
	l.pos++
	l.d.inbox.commit(submission{l: l, writes: writes, bytes: size, pos: l.pos})
	return l.pos, nil
}

func (l *lease) Confirm(n uint64) { l.d.inbox.confirm(submission{l: l, round: n}) }

// end ends the lease. The driver's goroutine calls it once.
func (l *lease) end(why *shard.MovedError) {
	l.why.Store(why)
	l.until.Store(math.MinInt64)
	close(l.over)
	l.dropFilter()
}
