//go:build unix

package tcp

import (
	"io"
	"net"
	"sync/atomic"
	"syscall"
)

// socketWriter writes to a socket without blocking.
type socketWriter struct {
	raw  syscall.RawConn
	b    []byte
	n    int
	once func(fd uintptr) bool
	// err is the first error of a write. Linux reports a reset only once: later writes get EPIPE,
	// and reads get EOF, as after an orderly end.
	err atomic.Pointer[net.OpError]
}

func newSocketWriter(raw syscall.RawConn) *socketWriter {
	w := &socketWriter{raw: raw}
	w.once = func(fd uintptr) bool {
		var err error
		w.n, err = sysWrite(fd, w.b)
		// The next write gets EPIPE again.
		if err != nil && err != syscall.EAGAIN && err != syscall.EINTR && err != syscall.EPIPE {
			w.err.CompareAndSwap(nil, &net.OpError{Op: "write", Net: "tcp", Err: err})
		}
		return true // even if the socket is full, so that Write does not wait
	}
	return w
}

// write writes what the socket accepts now, with one system call, and returns how many bytes that
// was. It keeps errors for reason.
func (w *socketWriter) write(b []byte) int {
	w.b, w.n = b, 0
	_ = w.raw.Write(w.once)
	w.b = nil
	return max(w.n, 0)
}

// reason returns the error that a write of w has taken from the socket, or else err. w may be nil.
func (w *socketWriter) reason(err error) error {
	if w != nil {
		if first := w.err.Load(); first != nil {
			return first
		}
	}
	return err
}

// WriteNow implements DirectWriter.
func (w *socketWriter) WriteNow(b []byte) (rest []byte) {
	if n := w.write(b); n < len(b) {
		return b[n:]
	}
	return nil
}

// socketReader is a TCP connection that reads with sysRead. One goroutine reads at a time.
//
// Only servers use it. The runtime's monitor also preempts goroutines. In a node, timers wake it
// often enough for that; in a client's program they may not.
type socketReader struct {
	*net.TCPConn
	raw  syscall.RawConn
	b    []byte
	n    int
	err  error
	once func(fd uintptr) bool
}

// newSocketReader returns nc itself unless it is a TCP connection.
func newSocketReader(nc net.Conn) net.Conn {
	t, ok := nc.(*net.TCPConn)
	if !ok {
		return nc
	}
	raw, err := t.SyscallConn()
	if err != nil {
		return nc
	}
	r := &socketReader{TCPConn: t, raw: raw}
	r.once = func(fd uintptr) bool {
		for r.err = syscall.EINTR; r.err == syscall.EINTR; {
			r.n, r.err = sysRead(fd, r.b)
		}
		return r.err != syscall.EAGAIN
	}
	return r
}

func (r *socketReader) Read(b []byte) (int, error) {
	r.b = b
	err := r.raw.Read(r.once)
	r.b = nil
	switch {
	case err != nil:
		return 0, err
	case r.err != nil:
		return 0, &net.OpError{Op: "read", Net: "tcp", Addr: r.RemoteAddr(), Err: r.err}
	case r.n == 0 && len(b) > 0:
		return 0, io.EOF
	}
	return r.n, nil
}

// WritesTo implements WriteThrough.
func (r *socketReader) WritesTo() net.Conn { return r.TCPConn }
