package web

import (
	"context"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring/util/memory"
)

// In HTTP/2 many requests share a connection, so its limits do not bound them: a client can stall
// a stream, and keep the connection alive. This file gives each stream the limits of an HTTP/1
// connection. It takes a place of the port, and its body and its response must keep moving.

// Limits of one HTTP/2 connection.
const (
	maxStreams = 250
	// A body that its handler does not read yet holds streamWindow of its connection's window. That
	// has room for all streams, or uploads that wait for their turn would stop the one that has it.
	// The documentation of net/http names 4 MiB as the most, but its code takes more:
	// TestUploadsMayBeReadInTurn fails if that changes.
	streamWindow = 256 << 10
	connWindow   = maxStreams * streamWindow
	maxFrame     = 64 << 10
)

// net/http keeps up to streamWindow of each body that its handler is not reading. Such streams
// share maxUnread, or all of a port's could take 2 GiB. A body of up to freeBody counts as a part
// of its request's head.
const (
	maxUnread = 128 << 20
	freeBody  = 16 << 10
)

// sweepEvery is how often the port looks at its streams. A timer for each read and write would
// cost more than they do.
const sweepEvery = time.Second

// stream is a request in HTTP/2.
type stream struct {
	http.ResponseWriter
	conn *conn

	reading, writing atomic.Bool  // the handler waits for the client
	read, pieces     atomic.Int64 // bytes of the body and pieces of the response, since the sweep
	wrote            bool

	window  atomic.Int64 // the most of its body that net/http may hold; 0 after the body's end
	charged atomic.Int64 // to listener.unread

	pace streamPace // guarded by listener.mu

	mu   sync.Mutex // nothing of the port is locked under it
	done bool       // net/http panics if the ResponseWriter is used after the handler's end
}

// serveStream runs h within the limits of a stream.
func (c *conn) serveStream(w http.ResponseWriter, r *http.Request, h http.Handler) {
	s := &stream{ResponseWriter: w, conn: c}
	if r.ContentLength < 0 {
		s.window.Store(streamWindow)
	} else if r.ContentLength > freeBody {
		s.window.Store(min(r.ContentLength, streamWindow))
	}
	defer s.charge(0)
	if !s.charge(s.window.Load()) || !c.l.admitStream(s) {
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusServiceUnavailable) // a body would wait for the client's window
		return
	}
	defer s.release()
	if r.ContentLength != 0 {
		r.Body = &streamBody{r.Body, s}
	}
	h.ServeHTTP(s, r)
	if s.wrote { // net/http would send the rest without any limit
		s.Flush()
	}
}

// charge sets what the stream counts as unread, and reports whether the port has room for that.
func (s *stream) charge(bytes int64) bool {
	if bytes == 0 && s.charged.Load() == 0 {
		return true
	}
	return s.conn.l.unread.Add(bytes-s.charged.Swap(bytes)) <= memory.Pool(maxUnread, maxUnread/2)
}

func (s *stream) release() {
	s.mu.Lock()
	s.done = true
	s.mu.Unlock()
	s.conn.l.mu.Lock()
	defer s.conn.l.mu.Unlock()
	delete(s.conn.l.streams, s)
}

// interrupt makes the reads of the body fail, or resets the stream. The connection goes on.
func (s *stream) interrupt(v verdict) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rc, past := http.NewResponseController(s.ResponseWriter), time.Unix(1, 0)
	switch {
	case s.done:
	case v == slowBody:
		_ = rc.SetReadDeadline(past) // HTTP/2 has both deadlines
	default:
		_ = rc.SetWriteDeadline(past)
	}
}

type streamBody struct {
	io.ReadCloser
	s *stream
}

func (b *streamBody) Read(p []byte) (int, error) {
	b.s.reading.Store(true)
	b.s.charge(0)
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		b.s.window.Store(0)
	}
	b.s.reading.Store(false)
	b.s.read.Add(int64(n))
	return n, err
}

func (s *stream) Unwrap() http.ResponseWriter { return s.ResponseWriter }

func (s *stream) Write(b []byte) (n int, err error) {
	s.wrote = true
	defer s.writing.Store(false)
	for s.writing.Store(true); ; {
		m, err := s.ResponseWriter.Write(b[n:min(len(b), n+piece)])
		s.pieces.Add(1)
		if n += m; err != nil || n == len(b) {
			return n, err
		}
	}
}

func (s *stream) Flush() { _ = s.FlushError() }

func (s *stream) FlushError() error {
	s.wrote = false
	s.writing.Store(true)
	defer s.writing.Store(false)
	defer s.pieces.Add(1)
	return http.NewResponseController(s.ResponseWriter).Flush()
}

// CloseNotify is deprecated, but Gin's streams panic without it.
func (s *stream) CloseNotify() <-chan bool {
	return s.ResponseWriter.(interface{ CloseNotify() <-chan bool }).CloseNotify()
}

// admitStream is admit for a stream.
func (l *listener) admitStream(s *stream) bool {
	l.mu.Lock()
	evict, ok := l.makeRoom()
	if ok {
		l.streams[s] = struct{}{}
	}
	l.mu.Unlock()
	evict()
	return ok
}

// sweepStreams interrupts the streams whose clients are too slow, until ctx ends.
func (l *listener) sweepStreams(ctx context.Context) {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			l.sweep()
		case <-ctx.Done():
			return
		}
	}
}

func (l *listener) sweep() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.open {
		c.receives = c.received.Swap(0) >= slowest
		c.sends = c.sent.Swap(0) >= slowest || c.writing.Load()
	}
	for s := range l.streams {
		p := progress{reading: s.reading.Load(), read: int(s.read.Swap(0)),
			blocked:  s.writing.Load() && s.pieces.Swap(0) == 0,
			receives: s.conn.receives, sends: s.conn.sends}
		if !p.reading && p.read == 0 { // its handler has stopped reading
			s.charge(s.window.Load())
		}
		if v := s.pace.judge(p, l.write); v != onTime {
			go s.interrupt(v) // it waits for the connection's goroutine
		}
	}
}
