package host

import (
	"hash/crc32"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/blame"
	"github.com/ringfence/ringfence/transport/subscription"
)

// trials follows the calls that the inquiries of a node's shards record. A crash ends all shards,
// so those on trial are weighed against each other. Its lock is taken last.
type trials struct {
	mu    sync.Mutex
	calls []*recordedCall              // on trial, in the order in which they began
	early []*recordedCall              // suspect replies that are not on trial yet
	lines map[methodName]chan struct{} // full while a call of the method is the next to begin
	users map[methodName]actor.ID      // the first object that was recorded with each
	usual map[methodName]bool          // see blame.Call.Usual
}

type methodName struct{ class, method string }

// methodsMost bounds the maps of trials: callers choose the methods of some classes.
const methodsMost = 1000

// recordedCall is a call whose first event has begun under this owner.
type recordedCall struct {
	*blame.Call
	s     *ownedShard
	name  callName
	timer *time.Timer
}

func (n callName) methodName() methodName { return methodName{n.object.Class, n.method} }

// An inquiry delays an event for a bounded time, and never refuses it.
const (
	turnWait   = 750 * time.Millisecond // and a third of the caller's time at most
	recordWait = time.Second            // likewise
)

// joinInquiry records r before its code runs, if the shard's inquiry asks for that.
// It returns notEnded if r may go on.
func (r *run) joinInquiry() ending {
	if !r.s.inquiry.active.Load() {
		return notEnded
	}
	r.recordCall()
	if r.s.over.Load() { // the next owner can run it
		return r.fail(skipped, r.s.h.elsewhere(r.root(), moving))
	}
	return notEnded
}

func (r *run) recordCall() {
	s, t, q := r.s, &r.s.h.trials, &r.s.inquiry
	name, began := callName{r.root(), r.calledName(), r.sumArgument()}, nowMilli()
	t.mu.Lock()
	s.endInquiry(began)
	c := q.chooseCall(name, r.onProbation, began)
	if c == nil {
		// The log must have the last death before any code runs, or the next owner would take the
		// next one for the first. Probation has a record of its own.
		isNew := !q.counted && !r.onProbation
		stored := s.storeInquiry()
		t.mu.Unlock()
		if isNew {
			r.awaitRecords(stored)
		}
		return
	}
	if c.IsOnTrial() && began >= q.rests[r.root()] {
		t.awaitTurn(r, name)
	}
	c.Interleaved = r.class.policy.Interleaved
	x := t.begin(s, name, c)
	stored := t.review(x)
	q.runs[r] = x
	q.active.Store(true) // the inquiry may have ended during the wait
	t.mu.Unlock()
	r.awaitRecords(stored...)
	t.mu.Lock()
	putBounded(&q.rests, r.root(), blame.Rest(q.rests[r.root()], began, nowMilli()), clearedMost)
	t.mu.Unlock()
}

// chooseCall returns the call that an event begins, or nil if the event needs no record.
func (q *inquiry) chooseCall(name callName, onProbation bool, now int64) *blame.Call {
	file := q.files[name.object]
	isWatched := onProbation && !q.doubted[name.object]
	if q.cleared[name] || file == nil && (isWatched || !q.IsOpen(now)) {
		return nil
	}
	c := file.Find(name.method, name.sum)
	if c == nil || c.Phase != blame.Absent {
		return nil
	}
	hasMethod := slices.ContainsFunc(file, func(o *blame.Call) bool { return o.Method == c.Method })
	if c.Strikes == 0 && (hasMethod && now < q.rests[name.object] || !q.hasRoom(now)) {
		return nil
	}
	return c
}

// sumArgument returns a checksum of what r's sender would send again.
func (r *run) sumArgument() uint32 {
	switch e := r.kind.(type) {
	case *messageEvent:
		return crc32.ChecksumIEEE(e.env.Arg)
	case *socketEvent: // the numbers of the socket differ after a browser has connected again
		if e.Method != subscription.MethodMessage {
			return 0
		}
		if m, bad := readMessage(e, r); bad == nil {
			return crc32.ChecksumIEEE(m.Data)
		}
	}
	return crc32.ChecksumIEEE(r.call.Arg)
}

// awaitTurn waits until the last call on trial has had its time. The first of a method's line waits
// twice as long as the others, so that a lone call begins after a crowd. Call it with the lock
// held, which it releases meanwhile.
func (t *trials) awaitTurn(r *run, name callName) {
	line := t.lines[name.methodName()]
	if line == nil {
		line = make(chan struct{}, 1)
		putBounded(&t.lines, name.methodName(), line, methodsMost)
	}
	limit, began := min(turnWait, r.remaining()/3), time.Now()
	t.mu.Unlock()
	r.waits()
	select {
	case line <- struct{}{}:
		defer func() { <-line }()
	case <-time.After(limit / 2):
		limit = 0
	}
	for t.mu.Lock(); len(t.calls) > 0 && time.Since(began) < limit; t.mu.Lock() {
		last := t.calls[len(t.calls)-1]
		if last.name.object == name.object || !last.HoldsUp(name.method, nowMilli()) {
			return
		}
		t.mu.Unlock()
		time.Sleep(2 * time.Millisecond)
	}
}

// awaitRecords waits for batches of inquiries, for a bounded time. Channels may be nil.
func (r *run) awaitRecords(stored ...<-chan struct{}) {
	limit := time.NewTimer(min(recordWait, r.remaining()/3))
	defer limit.Stop()
	for _, applied := range stored {
		if applied == nil {
			continue
		}
		r.waits()
		select {
		case <-applied:
		case <-limit.C:
			return
		}
	}
}

func (t *trials) begin(s *ownedShard, name callName, c *blame.Call) *recordedCall {
	now, x := nowMilli(), &recordedCall{Call: c, s: s, name: name}
	c.Phase, c.Began, c.Since = blame.Inside, now, now
	t.noteUser(name.object, name.method)
	if file := s.inquiry.files[name.object]; !slices.Contains(file, c) {
		s.inquiry.setFile(name.object, append(file, c))
	}
	if c.IsOnTrial() {
		t.calls = append(t.calls, x)
	}
	return x
}

// noteUser notes that an object runs a method, which is usual if another one does too.
func (t *trials) noteUser(id actor.ID, method string) {
	name := methodName{id.Class, method}
	if first, known := t.users[name]; !known {
		putBounded(&t.users, name, id, methodsMost)
	} else if first != id {
		putBounded(&t.usual, name, true, methodsMost)
	}
}

// notePhase tells the inquiry how far r has come. If that raises its stake, r waits for the log.
// So does the reply of a call on trial: a kill right after it must not find the full stake.
func (r *run) notePhase(phase blame.Phase) {
	if !r.s.inquiry.active.Load() {
		return
	}
	t := &r.s.h.trials
	t.mu.Lock()
	x := r.s.inquiry.runs[r]
	if x == nil { // it is not recorded, or a goroutine has outlived it
		t.mu.Unlock()
		return
	}
	if phase == blame.Absent || phase == blame.Returned {
		delete(r.s.inquiry.runs, r)
	}
	before := x.Stake
	x.Phase, x.Since = phase, nowMilli()
	if phase == blame.Returned {
		x.s.inquiry.files[r.root()].NoteReturn(x.Method)
	}
	stored := t.review(x)
	raised := phase == blame.Inside && x.Stake > before
	spared := phase == blame.Returned && x.Stake < before && x.IsOnTrial()
	t.mu.Unlock()
	if raised || spared {
		r.awaitRecords(stored...)
	}
}

// leaveInquiry notes the end of r. An event whose code did not begin proves nothing.
func (r *run) leaveInquiry(e ending) {
	if e == skipped || e == retired {
		r.notePhase(blame.Absent)
	} else {
		r.notePhase(blame.Returned)
	}
}

// review sets the stakes after a change of x, and returns the batches that store them. Call it with
// the lock held.
func (t *trials) review(x *recordedCall) (stored []<-chan struct{}) {
	now, q := nowMilli(), &x.s.inquiry
	cleared := x.IsCleared(now)
	if cleared {
		x.Phase = blame.Absent
		putBounded(&q.cleared, x.name, true, clearedMost)
		putBounded(&t.usual, x.name.methodName(), true, methodsMost)
	}
	if cleared || x.Phase == blame.Absent && x.Strikes == 0 {
		q.setFile(x.name.object, slices.DeleteFunc(q.files[x.name.object],
			func(c *blame.Call) bool { return c == x.Call }))
	}
	x.Usual = x.Usual || t.usual[x.name.methodName()]
	t.planReview(x, now)
	if !x.IsOnTrial() || x.Phase == blame.Absent {
		x.setStake(x.StakeAlone(now))
	}
	isEarly := slices.Contains(t.early, x)
	if !isEarly && !x.IsOnTrial() && x.IsSuspectReply() {
		t.early, isEarly = append(t.early, x), true
	}
	if x.IsOnTrial() || isEarly {
		stored = t.weigh(now)
	}
	return append(stored, x.s.storeInquiry())
}

// weigh sets the stakes of all calls on trial, and returns the batches that store them.
func (t *trials) weigh(now int64) (stored []<-chan struct{}) {
	isGone := func(x *recordedCall) bool { return x.Phase == blame.Absent || x.s.over.Load() }
	t.calls, t.early = slices.DeleteFunc(t.calls, isGone), slices.DeleteFunc(t.early, isGone)
	calls, shards := make([]*blame.Call, len(t.calls)), map[*ownedShard]bool{}
	for i, x := range t.calls {
		x.Usual = x.Usual || t.usual[x.name.methodName()]
		calls[i], shards[x.s] = x.Call, true
	}
	for _, x := range t.early {
		if x.IsSuspectReply() {
			calls = append(calls, x.Call)
		}
	}
	for i, stake := range blame.Weigh(calls, now)[:len(t.calls)] {
		t.calls[i].setStake(stake)
	}
	for s := range shards {
		stored = append(stored, s.storeInquiry())
	}
	return stored
}

func (t *trials) planReview(x *recordedCall, now int64) {
	if x.timer != nil {
		x.timer.Stop()
	}
	if millis := x.NextChange(now); millis > 0 {
		x.timer = time.AfterFunc(time.Duration(millis)*time.Millisecond, func() {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.review(x)
		})
	}
}

func (x *recordedCall) setStake(stake int) {
	if x.Stake != stake {
		x.Stake = stake
		x.s.inquiry.noteChange(x.name.object)
	}
}

// putBounded adds to a map that only saves work, and begins anew when that is full.
func putBounded[K comparable, V any](m *map[K]V, key K, value V, most int) {
	if *m == nil || len(*m) >= most {
		*m = map[K]V{}
	}
	(*m)[key] = value
}
