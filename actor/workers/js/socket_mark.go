package js

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/pending"
)

// Libraries assume that a socket outlives its instance only through hibernation, which interrupts
// no work. So the sockets of an instance that loses work must close: only then do their clients
// resynchronise. The host closes them while its process lives (cutWork, isFragile). For a crash,
// each socket has a mark at its gateway, which leaves with the first message of the work.

// marks is the state of kept.Working in the sockets of an instance.
type marks struct {
	set    atomic.Bool
	linger atomic.Bool // they are set, although the work has ended

	// The rest needs the turn.
	uneven  bool // a socket may differ from set
	cleared time.Time
	pause   time.Duration // from cleared until they may be cleared again
	timer   *time.Timer
}

// Clearing visits every socket, so the pause between two clearings grows with the sockets. Without
// it, each short piece of work in a large room would cost two messages for each of its sockets.
const (
	pausePerSocket = 2 * time.Millisecond
	pausePerByte   = time.Microsecond // of attachments
	maxMarkPause   = 5 * time.Second
	// movingMarkPause is shorter than the pause of a hand-over, which waits for the clearing.
	movingMarkPause = 200 * time.Millisecond
)

func (in *instance) closesSockets() bool {
	return !in.iso.rt.findUpdate(in.iso.version.Worker).KeepsSockets
}

// isFragile reports whether the end of the activation must close the sockets. The host calls it
// under its lock.
func (in *instance) isFragile(reset bool) bool {
	return (reset || in.sockets.marks.set.Load()) && in.closesSockets()
}

// isOrphan reports whether an earlier instance has left its work on k unfinished.
func (o *object) isOrphan(k *socket) bool {
	if !k.Working {
		return false
	}
	p := o.rt.cfg.Source.ForObject(o.id)
	return p == nil || !o.rt.findUpdate(p.Worker).KeepsSockets
}

// reviewMarks notes the sockets whose marks must change. It clears marks within most.
func (s *step) reviewMarks(most time.Duration) {
	in, m := s.in, &s.in.sockets.marks
	was := m.set.Load()
	if !was && len(in.sockets.byID) == 0 {
		return
	}
	set, linger := in.hasWork(pending.Lossy) && in.closesSockets(), false
	if was && !set {
		if in.iso.rt.work.findDeparture(in.shard()) != nil {
			most = min(most, movingMarkPause)
		}
		if left := min(m.pause, most) - time.Since(m.cleared); left > 0 {
			set, linger = true, true
			if m.timer == nil {
				m.timer = time.AfterFunc(left, in.wakeMarks)
			} else {
				m.timer.Reset(left)
			}
		}
	}
	if m.linger.Swap(linger) && !linger {
		in.mu.Lock()
		in.noteChange()
		in.mu.Unlock()
	}
	if set == was && !m.uneven {
		return
	}
	m.set.Store(set)
	m.uneven = false
	var pause time.Duration
	for _, k := range in.sockets.byID {
		if k.Hibernates && k.Working != set {
			k.Working = set
			s.change(k)
			pause += pausePerSocket + time.Duration(len(k.Attachment))*pausePerByte
		}
	}
	if !set {
		m.cleared, m.pause = time.Now(), pause
	}
}

// saveMarks is reviewMarks outside of a step.
func (in *instance) saveMarks(ctx context.Context, most time.Duration) error {
	if m := &in.sockets.marks; !m.set.Load() && !m.uneven {
		return nil
	}
	s := &step{ctx: ctx, in: in, sc: in.newScope(nil)}
	s.reviewMarks(most)
	return s.flushSockets()
}

// wakeMarks lets a task review the marks, when work has ended outside of a step.
func (in *instance) wakeMarks() {
	if in.sockets.marks.set.Load() {
		in.mu.Lock()
		in.wake(in.loop.Post(nil, callback{}))
	}
}
