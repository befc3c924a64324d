package host

import (
	"hash/crc64"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/host/quarantine"
)

// limiter bounds how many events on probation run at once. Its lock is taken last.
type limiter struct {
	mu sync.Mutex
	quarantine.Limiter
	waiting []chan struct{} // each is closed when its event may begin
	calls   int             // how many at the front of waiting have a caller
}

// slot is one event's place in the limiter.
type slot struct {
	l        *limiter
	timer    *time.Timer
	released bool // guarded by the limiter's lock
}

// slotTime is the time after which an event gives up its slot, so that one slow handler does not
// hold up all others.
const slotTime = time.Second

// acquire waits until r may run. It returns nil if r's context ends first. An event that another
// one waits for skips the queue: the other one may have the last slot, and keeps it for up to
// slotTime. Calls go before alarms, of which thousands may be due, and for which nobody waits.
func (l *limiter) acquire(r *run) *slot {
	l.mu.Lock()
	if len(r.call.Chain) > 0 || len(l.waiting) == 0 && l.Room() {
		l.Begin()
		l.mu.Unlock()
		return l.newSlot()
	}
	turn := make(chan struct{})
	if _, isAlarm := r.kind.(*alarmEvent); isAlarm {
		l.waiting = append(l.waiting, turn)
	} else {
		l.waiting = slices.Insert(l.waiting, l.calls, turn)
		l.calls++
	}
	l.mu.Unlock()
	select {
	case <-turn:
		return l.newSlot()
	case <-r.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.waiting, turn); i >= 0 {
		if l.waiting = slices.Delete(l.waiting, i, i+1); i < l.calls {
			l.calls--
		}
	} else {
		l.next()
	}
	return nil
}

func (l *limiter) newSlot() *slot {
	x := &slot{l: l}
	l.mu.Lock()
	defer l.mu.Unlock()
	x.timer = time.AfterFunc(slotTime, x.release)
	return x
}

// release frees the slot. Only the first call has an effect.
func (x *slot) release() {
	x.l.mu.Lock()
	defer x.l.mu.Unlock()
	if !x.released {
		x.released = true
		x.timer.Stop()
		x.l.next()
	}
}

// next ends one event and lets others begin. Call it with the lock held.
func (l *limiter) next() {
	l.End(len(l.waiting) > 0)
	for len(l.waiting) > 0 && l.Room() {
		l.Begin()
		close(l.waiting[0])
		l.waiting, l.calls = l.waiting[1:], max(l.calls-1, 0)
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
