package tcp

import (
	"net"
	"sync"
)

// DirectWriter is a net.Conn that can write without blocking, for the last frame of a group: see
// Conn.flush.
type DirectWriter interface {
	// WriteNow writes as much of b as the socket accepts. It returns the rest, or nil if it is
	// done. The next Write must begin with the rest. An empty, non-nil rest means that Write must
	// still be called, to flush buffered data.
	WriteNow(b []byte) (rest []byte)
}

// Records is the connection underneath TLS. TLS writes each record separately. Records buffers the
// records of one message, so that they take one system call, which need not block.
type Records struct {
	net.Conn
	raw *socketWriter // nil unless writes go directly to a TCP connection

	mu     sync.Mutex
	gather bool
	buf    []byte // what the socket has not accepted yet
}

// NewRecords returns a connection for TLS over nc.
func NewRecords(nc net.Conn) *Records { return &Records{Conn: nc, raw: writerOf(nc)} }

// NetConn returns the underlying connection, like tls.Conn.NetConn.
func (r *Records) NetConn() net.Conn { return r.Conn }

// Write buffers a TLS record. A record outside a message, as in the handshake, is written at once.
func (r *Records) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.gather && len(r.buf) == 0 {
		return r.Conn.Write(b)
	}
	r.buf = append(r.buf, b...)
	return len(b), nil
}

// Begin starts a message: records are buffered until the next flush.
func (r *Records) Begin() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gather = true
}

// Flush writes the collected records.
func (r *Records) Flush() error {
	if r.FlushNow() {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	_, err := r.Conn.Write(r.buf)
	r.release()
	return err
}

// FlushNow writes as much of the buffer as the socket accepts without blocking. It reports whether
// it wrote everything. If not, call Flush.
func (r *Records) FlushNow() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gather = false
	if r.raw == nil {
		return len(r.buf) == 0
	}
	if n := r.raw.write(r.buf); n < len(r.buf) {
		r.buf = r.buf[n:]
		return false
	}
	r.release()
	return true
}

func (r *Records) release() {
	if r.buf = r.buf[:0]; cap(r.buf) > keepBuffer {
		r.buf = nil
	}
}
