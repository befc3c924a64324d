package demo

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/client"
)

// Each caller of a demonstration increments a few counters of its own in turn.
const (
	counterCount = 48
	demoCallers  = 16
	// demoPause is a caller's pause between two calls. It leaves the machine time for other work.
	demoPause = 4 * time.Millisecond
	// demoTimeout bounds one call.
	demoTimeout = 10 * time.Second
)

// callers has the callers and the answers that they got.
type callers struct {
	cl   *client.Client
	stop context.CancelFunc
	wg   sync.WaitGroup

	mu       sync.Mutex
	acked    [counterCount]int64
	unknown  [counterCount]int64
	failed   int // calls that returned an error
	lastErr  error
	longest  time.Duration // the longest time that a call took
	watching *watch
}

// watch waits for the next success of some counters.
type watch struct {
	since time.Time
	left  map[int]bool
	first time.Duration // from since until the first success
	all   time.Duration // from since until every counter had one
	done  chan struct{}
}

func counterKey(i int) string { return fmt.Sprintf("demo-%d", i) }

// begin starts the callers. They call until end.
func (l *callers) begin(ctx context.Context) {
	ctx, l.stop = context.WithCancel(ctx)
	for c := range demoCallers {
		l.wg.Go(func() { l.call(ctx, c) })
	}
}

// end waits for the calls in progress.
func (l *callers) end() {
	if l.stop != nil {
		l.stop()
	}
	l.wg.Wait()
}

func (l *callers) call(ctx context.Context, first int) {
	pause := time.NewTicker(demoPause)
	defer pause.Stop()
	for i := first; ; i = (i + demoCallers) % counterCount {
		select {
		case <-ctx.Done():
			return
		case <-pause.C:
		}
		began := time.Now()
		one, cancel := context.WithTimeout(context.WithoutCancel(ctx), demoTimeout)
		_, err := actor.Call[int64](one, l.cl.Object("Counter", counterKey(i)), "Increment",
			int64(1))
		cancel()
		l.note(i, began, err)
	}
}

func (l *callers) note(i int, began time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.longest = max(l.longest, time.Since(began))
	if err != nil {
		l.failed++
		l.lastErr = err
		if e, ok := errors.AsType[*actor.Error](err); !ok || e.Outcome != actor.DidNotRun {
			l.unknown[i]++
		}
		return
	}
	l.acked[i]++
	w := l.watching
	if w == nil || !w.left[i] || began.Before(w.since) {
		return
	}
	delete(w.left, i)
	w.all = time.Since(w.since)
	if w.first == 0 {
		w.first = w.all
	}
	if len(w.left) == 0 {
		close(w.done)
		l.watching = nil
	}
}

// watch begins to wait until each of the counters has a successful call that began after now.
func (l *callers) watch(counters []int) *watch {
	w := &watch{since: time.Now(), left: map[int]bool{}, done: make(chan struct{})}
	for _, i := range counters {
		w.left[i] = true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.watching = w
	return w
}

// await waits until every counter watched has been incremented.
func (l *callers) await(ctx context.Context, w *watch) error {
	select {
	case <-w.done:
		return nil
	case <-ctx.Done():
		l.mu.Lock()
		defer l.mu.Unlock()
		return fmt.Errorf(
			"%d objects did not answer within %v; last error: %v",
			len(w.left), time.Since(w.since).Round(time.Millisecond), l.lastErr,
		)
	}
}

// window returns the number of failed calls and the longest wait since the last window. It then
// begins a new window.
func (l *callers) window() (failed int, longest time.Duration, last error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	failed, longest, last = l.failed, l.longest, l.lastErr
	l.failed, l.longest, l.lastErr = 0, 0, nil
	return
}

// check reads every counter and compares it with what the callers were told. The callers must be
// stopped.
func (l *callers) check(ctx context.Context) (acked, unknown int64, err error) {
	for i := range counterCount {
		n, err := actor.Call[int64](ctx, l.cl.Object("Counter", counterKey(i)), "Get", nil)
		if err != nil {
			return 0, 0, fmt.Errorf("object Counter/%s: %w", counterKey(i), err)
		}
		if n < l.acked[i] || n > l.acked[i]+l.unknown[i] {
			return 0, 0, fmt.Errorf(
				"object Counter/%s is %d: want %d acknowledged, "+
					"and at most %d more whose outcome is not known",
				counterKey(i), n, l.acked[i], l.unknown[i],
			)
		}
		acked, unknown = acked+l.acked[i], unknown+l.unknown[i]
	}
	return acked, unknown, nil
}
