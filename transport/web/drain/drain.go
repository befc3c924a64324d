package drain

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

var (
	// ErrDrained is the cause with which a port is stopped after Wait.
	ErrDrained = errors.New("the port has been drained")
	// ErrUnfinished is in the error of a port that has had to cut responses off.
	ErrUnfinished = errors.New("requests were still in progress")
)

// lastGrace is for the requests that have begun during Wait. The port is closed meanwhile.
const lastGrace = 2 * time.Second

// LimitGrace returns the grace period of a port that ctx has stopped.
func LimitGrace(ctx context.Context, grace time.Duration) time.Duration {
	if errors.Is(context.Cause(ctx), ErrDrained) {
		return min(grace, lastGrace)
	}
	return grace
}

// Drain counts the requests of a port. It is safe for concurrent use.
type Drain struct{ round atomic.Pointer[round] }

// round has the requests that have begun before Wait, or after it.
type round struct {
	requests atomic.Int64
	open     context.Context // of its event streams
	end      context.CancelFunc
}

func newRound() *round {
	r := new(round)
	r.open, r.end = context.WithCancel(context.Background())
	return r
}

// New returns a Drain without requests.
func New() *Drain {
	d := new(Drain)
	d.round.Store(newRound())
	return d
}

// IsEventStream reports whether a request with such a media type is that of an EventSource, which
// reconnects by itself. Other methods stream one answer, such as that of a model, and may finish.
func IsEventStream(r *http.Request, mediaType string) bool {
	const want = "text/event-stream"
	return r.Method == http.MethodGet && len(mediaType) >= len(want) &&
		strings.EqualFold(mediaType[:len(want)], want)
}

// Track counts the requests of h, except for WebSockets.
func (d *Drain) Track(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header["Upgrade"] == nil {
			counted := d.round.Load()
			counted.requests.Add(1)
			defer counted.requests.Add(-1)
		}
		if accept := r.Header["Accept"]; len(accept) > 0 && IsEventStream(r, accept[0]) {
			var release func()
			r, release = d.Bind(r)
			defer release()
		}
		h.ServeHTTP(w, r)
	})
}

// Bind returns r with a context that ends with the event streams.
func (d *Drain) Bind(r *http.Request) (_ *http.Request, release func()) {
	ctx, cancel := context.WithCancel(r.Context())
	stop := context.AfterFunc(d.round.Load().open, cancel)
	return r.WithContext(ctx), func() {
		stop()
		cancel()
	}
}

// Wait ends the event streams, and returns when the requests in progress have ended, or ctx has. It
// does not wait for those that begin meanwhile.
func (d *Drain) Wait(ctx context.Context) {
	old := d.round.Swap(newRound())
	old.end()
	for old.requests.Load() > 0 && sleep.For(ctx, 10*time.Millisecond) == nil {
	}
}

// Close ends the event streams, also those that begin later.
func (d *Drain) Close() { d.round.Load().end() }
