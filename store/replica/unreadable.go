package replica

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store"
)

// The rule: a replica whose log cannot be read halts, and is opened again from the disk once it
// can. Raft cannot continue after a failed read, but to its group this is an ordinary crash.
// Ending the process would stop all other replicas too, for an error that may pass.

// reopenPause is the least time between two attempts to open an unreadable replica.
const reopenPause = time.Second

// unreadable is a replica that waits to be opened again.
type unreadable struct {
	spec *GroupSpec
	mark *store.Mark // its last one, which must stay in the watermark; nil if it has none
}

// suspend halts a replica until its log can be read.
func (m *member) suspend(err error) {
	m.halt(err)
	m.d.unreadable[m.id] = unreadable{m.spec, new(m.log.Mark())}
	m.d.wakeReopener()
}

// postpone is suspend for a replica that has failed to open. Only the driver's goroutine calls it.
func (d *Driver) postpone(spec *GroupSpec, err error) {
	u, isKnown := d.unreadable[spec.Group]
	if !isKnown {
		d.cfg.Logger.Error("cannot read a replica; retrying", "group", spec.Group, "error", err,
			"effect", "the group continues while a majority works")
		u.spec = spec
		for _, mark := range d.cfg.Engine.Watermark() {
			if mark.Group == spec.Group {
				u.mark = &mark
			}
		}
		d.unreadable[spec.Group] = u
	}

	hint := new(atomic.Pointer[Hint])
	hint.Store(&Hint{Halted: err.Error()})
	d.hints.Store(spec.Group, hint)
	d.wakeReopener()
}

func (d *Driver) wakeReopener() {
	select {
	case d.reopens <- struct{}{}:
	default:
	}
}

// reopenAll opens unreadable replicas again, until ctx ends.
func (d *Driver) reopenAll(ctx context.Context) {
	for pause := reopenPause; ; {
		select {
		case <-d.reopens:
		case <-ctx.Done():
			return
		}

		var groups []ring.GroupID
		if sleep.For(ctx, pause) != nil || d.on(ctx, func() error {
			groups = slices.Sorted(maps.Keys(d.unreadable))
			return nil
		}) != nil {
			return
		}

		began := time.Now()
		for _, g := range groups {
			if err := d.reopen(ctx, g); err != nil && ctx.Err() == nil {
				d.cfg.Engine.Fatal(err) // as at a start: the log can be read, and is wrong
			}
		}
		pause = reopenPause + 4*time.Since(began) // each attempt reads whole logs
	}
}

// reopen makes one attempt, unless the replica was stopped meanwhile.
func (d *Driver) reopen(ctx context.Context, g ring.GroupID) error {
	if err := d.lockStarts(ctx); err != nil {
		return err
	}
	defer d.unlockStarts()

	var spec *GroupSpec
	if err := d.on(ctx, func() error {
		spec = d.unreadable[g].spec
		return nil
	}); err != nil || spec == nil {
		return err
	}

	if err := d.stopGroup(ctx, g, func() {}); err != nil {
		return err
	}
	return d.openAndAdd(ctx, spec)
}

const (
	// handoverWait bounds the wait of a failed read, whose caller may hold a lock that the driver
	// needs.
	handoverWait = 250 * time.Millisecond
	// handoverRetry is the time after a handover without a successor until a read tries the next.
	handoverRetry = 2 * time.Second
)

// handOverIfUnreadable ends the lease after a failed read, if a healthy node can take the shard.
// The read then fails as one of a moved shard, and its call can be repeated there. Otherwise
// calls would fail for good until this node has handed its shards over one by one.
func (l *lease) handOverIfUnreadable(err error) {
	if !store.IsUnreadable(err) || l.d.cfg.Engine.KnownDamage() == "" ||
		int64(l.d.now()) < l.staysUntil.Load() {
		return
	}

	ctx, refuse := context.WithTimeout(context.Background(), handoverWait)
	defer refuse()
	l.d.inbox.call(func() {
		m := l.group
		m.guard(func() {
			if healthy := slices.DeleteFunc(m.g.Filled(), m.isOnSickNode); len(healthy) == 0 {
				refuse()
			} else if m.lease == l {
				m.g.HandOver(healthy[0])
			}
		})
		l.d.enqueue(m)
	})

	select {
	case <-l.over:
	case <-ctx.Done():
		l.staysUntil.Store(int64(l.d.now() + handoverRetry))
	}
}

// snapshotRest is how long a snapshot waits before it reports a failed read. Raft begins the next
// one with its next heartbeat.
const snapshotRest = 5 * time.Second

// restIfUnreadable returns err.
func (s *SnapshotSource) restIfUnreadable(err error) error {
	if store.IsUnreadable(err) {
		sleep.For(s.ctx, snapshotRest)
	}
	return err
}
