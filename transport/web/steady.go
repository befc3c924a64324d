package web

import (
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// A request body must arrive at a minimum rate. Without these limits, callers that send next to
// nothing could occupy all connections of the port indefinitely.
const (
	stallTime = time.Minute      // timeout of each read
	headStart = 30 * time.Second // extra time on top of the minimum rate
	slowest   = 4 << 10          // minimum average rate, in bytes per second
)

// pace measures how fast a body arrives. Only the time spent in reads counts, so a handler that
// reads late or slowly does not use up the caller's time.
type pace struct {
	read   int64
	waited time.Duration // in all reads
	silent time.Duration // since the last byte
}

// behind returns by how much the body lags the minimum rate. It is negative if the body is ahead.
func (p *pace) behind() time.Duration {
	return p.waited - time.Duration(p.read)*(time.Second/slowest)
}

// left returns how long the next read may wait.
func (p *pace) left() time.Duration { return min(stallTime-p.silent, headStart-p.behind()) }

func (p *pace) add(n int, took time.Duration) {
	p.read += int64(n)
	p.waited += took
	p.silent += took
	if n > 0 {
		p.silent = 0
	}
}

// steadyBody is a request body that fails with os.ErrDeadlineExceeded if it arrives too slowly.
type steadyBody struct {
	io.ReadCloser
	rc    *http.ResponseController
	pace  pace
	ended bool
}

// steady returns a copy of r with a steadyBody. This also applies to the application's pages.
//
// r must keep its body, because net/http looks at the body's type. Otherwise a refusal would wait
// for the body of a caller that waits for 100 Continue.
func steady(w http.ResponseWriter, r *http.Request) *http.Request {
	c, rc := *r, http.NewResponseController(w)
	c.Body = &steadyBody{ReadCloser: r.Body, rc: rc}
	// net/http reads what the handler leaves unread. Under Serve, bodyWait bounds that.
	if r.ProtoMajor == 1 && r.Context().Value(connKey{}) == nil {
		_ = rc.SetReadDeadline(time.Now().Add(headStart))
	}
	return &c
}

func (b *steadyBody) Read(p []byte) (int, error) {
	if b.ended {
		return 0, io.EOF
	}
	began := time.Now()
	_ = b.rc.SetReadDeadline(began.Add(b.pace.left())) // httptest.ResponseRecorder has no deadlines
	n, err := b.ReadCloser.Read(p)
	b.pace.add(n, time.Since(began))
	if b.ended = err == io.EOF; b.ended { // the handler may take longer
		_ = b.rc.SetReadDeadline(time.Time{})
	}
	return n, err
}

// bodyWait bounds the reads of a connection from the end of a request's header to the end of its
// body. It works below net/http, which reads bodies that no handler reads, and those of requests
// that it answers by itself, without a deadline.
//
// net/http shows the end of a body, or that there is none, by clearing the read deadline. It then
// watches for the caller to hang up, and that read must not time out: it would cancel the request.
type bodyWait struct {
	mu       sync.Mutex
	due      bool // the body has not ended
	pace     pace
	deadline time.Time // what net/http or the handler has set
	aborts   bool      // that deadline had passed when it was set, to interrupt a read
	// lagging is the Unix time in ns from which the running read counts as waiting for the caller,
	// or 0 if none runs. It is in the future while the body keeps the minimum rate.
	lagging atomic.Int64
}

// pauseTime is how long a body that is ahead of the minimum rate may pause before it lags.
const pauseTime = 2 * time.Second

// expect begins or ends the wait for a body.
func (b *bodyWait) expect(due bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.due = due
	b.pace = pace{}
	b.deadline = time.Time{}
	b.aborts = false
}

func (b *bodyWait) setDeadline(c net.Conn, t time.Time) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.due {
		b.due = !t.IsZero() || b.aborts
		b.deadline, b.aborts = t, !t.IsZero() && time.Until(t) <= 0
	}
	return c.SetReadDeadline(t)
}

func (b *bodyWait) read(c net.Conn, p []byte) (int, error) {
	b.mu.Lock()
	if !b.due {
		b.mu.Unlock()
		return c.Read(p)
	}
	began := time.Now()
	last := began.Add(b.pace.left())
	if !b.deadline.IsZero() && b.deadline.Before(last) {
		last = b.deadline
	}
	_ = c.SetReadDeadline(last) // if the connection is closed, so says the read
	b.lagging.Store(began.Add(min(-b.pace.behind(), pauseTime)).UnixNano())
	b.mu.Unlock()
	n, err := c.Read(p)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lagging.Store(0)
	b.pace.add(n, time.Since(began))
	return n, err
}
