package host

import (
	"hash/crc64"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/host/quarantine"
	"github.com/ringfence/ringfence/ring/util/turns"
)

// limiter bounds how many events on probation run at once. Its lock is taken last.
type limiter struct {
	mu sync.Mutex
	quarantine.Limiter
	calls  []*slot                    // the waiting events that have a caller
	others turns.Queue[string, *slot] // by class
	// The events that have begun, and have neither ended nor gone outside.
	insideCalls, insideOthers int
}

// slot is one event's place in the limiter, whose lock guards it.
type slot struct {
	l       *limiter
	turn    chan struct{} // closed when the event may begin
	timer   *time.Timer
	inside  *int // the limiter's count of such events; nil once it has left
	alone   bool
	crowded bool // see quarantine.IsCrowd
	freed   bool
	gaveUp  bool // it no longer waits, but may still be in limiter.others
}

// slotTime is the time after which an event gives up its slot, so that one slow handler does not
// hold up all others.
const slotTime = time.Second

// acquire waits until r may run. It returns nil if r's context ends first. An event that another
// one waits for skips the queue: the other one may have the last slot, and keeps it for up to
// slotTime. Calls go before alarms, schedules and messages, of which thousands may be due, and for
// which nobody waits. Among those, classes take turns.
func (l *limiter) acquire(r *run, alone bool) *slot {
	x := &slot{l: l, turn: make(chan struct{}), inside: &l.insideCalls, alone: alone}
	switch r.kind.(type) {
	case dueKind, *messageEvent:
		x.inside = &l.insideOthers
	}
	l.mu.Lock()
	switch {
	case len(r.call.Chain) > 0:
		l.Begin()
		x.begin()
	case x.inside == &l.insideCalls:
		l.calls = append(l.calls, x)
	default:
		l.others.Push(r.Object.Class, x, 1)
	}
	l.admitWaiting()
	begun := x.timer != nil
	l.mu.Unlock()
	if begun {
		return x
	}
	select {
	case <-x.turn:
		return x
	case <-r.Done():
	}
	l.mu.Lock()
	if begun = x.timer != nil; !begun {
		x.gaveUp = true
		l.calls = slices.DeleteFunc(l.calls, func(c *slot) bool { return c == x })
		l.admitWaiting()
	}
	l.mu.Unlock()
	if begun {
		x.release()
	}
	return nil
}

// admitWaiting lets events begin while there is room. Call it with the lock held.
func (l *limiter) admitWaiting() {
	for ; len(l.calls) > 0; l.calls = l.calls[1:] {
		if !l.TryBegin(l.calls[0].alone) {
			return
		}
		l.calls[0].begin()
	}
	for ; l.others.Len() > 0; l.others.Pop() {
		if _, x, _ := l.others.Peek(); !x.gaveUp {
			if !l.TryBegin(x.alone) {
				return
			}
			x.begin()
		}
	}
}

// begin is called with the lock held.
func (x *slot) begin() {
	x.crowded = quarantine.IsCrowd(x.l.insideCalls, x.l.insideOthers)
	*x.inside++
	x.timer = time.AfterFunc(slotTime, func() {
		x.l.mu.Lock()
		defer x.l.mu.Unlock()
		x.free()
	})
	close(x.turn)
}

// release notes that the event has ended or gone outside. Only the first call has an effect.
func (x *slot) release() {
	x.l.mu.Lock()
	defer x.l.mu.Unlock()
	if x.inside != nil {
		*x.inside--
		x.inside = nil
	}
	x.free()
}

// free makes room for other events. Call it with the lock held.
func (x *slot) free() {
	if !x.freed {
		x.freed = true
		x.timer.Stop()
		x.l.End(len(x.l.calls)+x.l.others.Len() > 0)
		x.l.admitWaiting()
	}
}

// program identifies the build by a checksum of the running executable. It is 0 if that cannot be
// read.
var program = sync.OnceValue(func() uint64 {
	// This is the running executable, even if the file at its path has been replaced.
	f, err := os.Open("/proc/self/exe")
	if err != nil {
		name, _ := os.Executable()
		if f, err = os.Open(name); err != nil {
			return 0
		}
	}
	defer f.Close()
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	if _, err := io.Copy(sum, f); err != nil {
		return 0
	}
	return sum.Sum64()
})
