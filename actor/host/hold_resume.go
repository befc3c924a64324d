package host

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	resumeTime   = 2 * time.Second // after which Resume begins no more objects
	resumeAtOnce = 128             // objects
	holdExamples = 10
)

// Holds gives an operator access to the holds of one shard, under one token. A scope names an
// object, only a class, or nothing, which stands for all.
type Holds struct {
	s *ownedShard
	t *holdTable
}

// OpenHolds returns the holds of a shard that h owns.
func (h *Host) OpenHolds(id ring.ShardID) (*Holds, *actor.Error) {
	s := h.open(id)
	if s == nil || s.over.Load() {
		return nil, h.elsewhere(actor.ID{}, "this node does not own the shard")
	}
	hs := &Holds{s, &s.work.holds}
	if err := s.loadWork(); err != nil {
		return nil, hs.wrapError(err)
	}
	return hs, nil
}

func (hs *Holds) wrapError(err error) *actor.Error {
	if e, ok := errors.AsType[*actor.Error](err); ok || err == nil {
		return e
	} else if leaseEnded(err) {
		return hs.s.h.elsewhere(actor.ID{}, moving)
	}
	return refused(actor.CodeInternal, actor.ID{}, "cannot read the held work: %v", err)
}

// HoldSummary describes the holds of a shard.
type HoldSummary struct {
	Since    int64      // of the hold of the whole shard; 0: there is none
	Resumed  []string   // the classes that are exempt from it
	Objects  int        // with a hold of their own
	Examples []actor.ID // some of those
}

// Summarize describes the holds. It reads only memory.
func (hs *Holds) Summarize() HoldSummary {
	t := hs.t
	sum := HoldSummary{Examples: t.list(actor.ID{}, shard.Hold.Holds, holdExamples)}
	slices.SortFunc(sum.Examples, compareScopes)
	t.mu.RLock()
	defer t.mu.RUnlock()
	sum.Since, sum.Objects = t.records[actor.ID{}].Since, t.objects
	if sum.Since == 0 {
		return sum
	}
	for scope, h := range t.records {
		if scope.Key == "" && h.Resumed {
			sum.Resumed = append(sum.Resumed, scope.Class)
		}
	}
	slices.Sort(sum.Resumed)
	return sum
}

func compareScopes(a, b actor.ID) int {
	return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Key, b.Key))
}

// Covers reports whether anything within scope is held that Resume would release.
func (hs *Holds) Covers(scope actor.ID) bool {
	return hs.t.isHeld(scope) || scope.Key == "" && len(hs.t.list(scope, holdsOriginal, 1)) > 0
}

// ListCopies returns the held copies within scope that Resume leaves out, sorted.
func (hs *Holds) ListCopies(scope actor.ID) []actor.ID {
	ids := hs.t.list(scope, holdsCopy, math.MaxInt)
	slices.SortFunc(ids, compareScopes)
	return ids
}

// Resumed says what one call of Resume has done.
type Resumed struct {
	Ended           bool // a hold has ended
	Expiries, Waits int  // that were shifted
	More            bool // Resume must be called again
}

// Resume ends the holds within scope. With shift, it moves expiries and the limits of flows' Waits
// by the lost time. It may be repeated after any error: the batch that shifts an object also ends
// its hold, and a wider hold ends only after all its objects are shifted.
//
// It releases a copy only if scope names it: see shard.Hold.Copy.
func (hs *Holds) Resume(ctx context.Context, scope actor.ID, shift bool) (Resumed, *actor.Error) {
	if scope.Key != "" {
		return hs.resumeObject(ctx, scope, shift)
	}
	var sum Resumed
	ids, err := hs.listObjects(scope, shift)
	if err != nil {
		return sum, hs.wrapError(err)
	}
	began := time.Now()
	for page := range slices.Chunk(ids, resumeAtOnce) {
		if sum.More = sum.Ended && time.Since(began) > resumeTime; sum.More {
			return sum, nil
		}
		if err := hs.resumePage(ctx, page, shift, &sum); err != nil {
			return sum, err
		}
	}
	sum.Ended = sum.Ended || hs.t.isHeld(scope)
	return sum, hs.wrapError(hs.endScope(scope))
}

// listObjects returns the objects that need a batch of their own. It reads the due index in one
// scan, because a call may move an entry behind the cursor of a second one.
func (hs *Holds) listObjects(scope actor.ID, shift bool) ([]actor.ID, error) {
	found, scheduled := map[actor.ID]bool{}, []actor.ID(nil)
	for _, id := range hs.t.list(scope, holdsOriginal, math.MaxInt) {
		found[id] = true
	}
	start, end := alarm.HeldRange()
	if shift && hs.t.isHeld(scope) {
		start, end = shard.AlarmRange()
	}
	err := hs.s.lease.Scan(start, end, false, func(key, _ []byte) bool {
		e, ok := work.ParseEntry(key)
		switch id, part := work.Split(e.ID); {
		case !ok || !work.InScope(scope, id) || hs.t.get(id).Copy:
		case e.At == alarm.HeldDue, part == work.PartExpiry && hs.t.isHeld(id):
			found[id] = true
		case part == work.PartSchedules && hs.t.isHeld(id):
			scheduled = append(scheduled, id)
		}
		return true
	})
	for _, id := range scheduled {
		// After an error, the object's own batch reports it, with the object's name.
		if waits, err := work.Stored(hs.s.lease, id).ListWaits(); len(waits) > 0 || err != nil {
			found[id] = true
		}
	}
	return slices.SortedFunc(maps.Keys(found), compareScopes), err
}

func (hs *Holds) resumePage(ctx context.Context, ids []actor.ID, shift bool,
	sum *Resumed) (first *actor.Error) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, id := range ids {
		wg.Go(func() {
			one, err := hs.resumeObject(ctx, id, shift)
			mu.Lock()
			defer mu.Unlock()
			sum.Ended, first = sum.Ended || one.Ended, cmp.Or(first, err)
			sum.Expiries, sum.Waits = sum.Expiries+one.Expiries, sum.Waits+one.Waits
		})
	}
	wg.Wait()
	return first
}

// endScope ends the hold of a class or the shard, and removes the narrower records that then say
// nothing. It always writes, because the table may be ahead of what is durable, or of an old token.
func (hs *Holds) endScope(scope actor.ID) (err error) {
	for more := true; more && err == nil; {
		err = hs.s.noteDurably(scope, func() ([]shard.Write, error) {
			ws := []shard.Write{hs.t.planEnd(scope)}
			ids := hs.t.list(scope, holdsNothing, dropAtOnce)
			for _, id := range ids {
				ws = append(ws, shard.Hold{}.Write(id.Class, id.Key))
			}
			more = len(ids) == dropAtOnce
			return ws, nil
		}, nil)
	}
	return err
}

func (hs *Holds) resumeObject(ctx context.Context, id actor.ID,
	shift bool) (Resumed, *actor.Error) {
	for {
		var done Resumed
		c := &chore{Call: Call{Object: id}, plan: func(r *run) ([]shard.Write, error) {
			ws, err := hs.planObject(r, shift, &done)
			return ws, instanceOf(r.a).workFailed(err)
		}}
		c.Deadline, _ = ctx.Deadline()
		select {
		case res := <-hs.s.deliverChore(c, 0):
			if res.Err == nil {
				hs.s.dropUnused(id)
				return done, nil
			}
			if res.Err.Code != actor.CodeOverloaded ||
				!hs.s.evictObject(id) && sleep.For(ctx, evictPause) != nil {
				return Resumed{}, res.Err
			}
		case <-ctx.Done():
			return Resumed{}, waited(id, ctx.Err(), actor.MayHaveRun, "waiting to end the hold")
		}
	}
}

// planObject returns the batch that resumes the object of r. It also ends the pause that a failed
// import has left, unless the object is half stored.
func (hs *Holds) planObject(r *run, shift bool, done *Resumed) (ws []shard.Write, _ error) {
	s, b, id := r.s, instanceOf(r.a), r.Object
	unfinished, errImports := s.unfinished.load(s.lease)
	al, hasAlarm, err := b.alarm(r)
	name, half := unfinished[id]
	half = half && !shard.IsFold([]byte(name)) // a facet may be folding
	if err = cmp.Or(err, errImports); err == nil && !half {
		ws, err = r.work().DropHold()
	}
	hold, next := hs.t.find(id), al
	if al.IsHeld() && !half {
		next = al.Release()
	}
	if err != nil || !hold.Holds() && len(ws) == 0 && next == al {
		return nil, err
	}
	var shiftTo int64
	if shift && hold.Holds() {
		shiftTo = nowMilli()
	}
	p, err := r.work().PlanResume(hold, shiftTo)
	s.mu.Lock()
	firing := s.firing[id] != nil // a write would count as a new alarm
	s.mu.Unlock()
	if p.Waits > 0 && b.stage.Load() != isNew { // the run has the old limit in memory
		return nil, overloaded(id, textInUse)
	}
	if hasAlarm && !firing {
		ws = append(ws, next.Set(id, al.Due)...)
	}
	if hold.Holds() {
		ws = append(ws, hs.t.planEnd(id))
	}
	*done = Resumed{Ended: true, Expiries: p.Expiries, Waits: p.Waits}
	return append(ws, p.Writes...), err
}
