package tcp

import (
	"bufio"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// handshakeTime is the limit for connecting and the handshake.
const handshakeTime = 5 * time.Second

// times are the time limits of a connection after its handshake.
type times struct {
	frame time.Duration // for reading a frame after its first byte, or one piece of a long frame
	write time.Duration // for writing one piece of at most writePiece bytes
	idle  time.Duration // for the next frame to begin; 0 means no limit
}

var defaultTimes = times{frame: 10 * time.Second, write: 10 * time.Second}

// bulkWrite is the limit for writing one piece of bulk data. It is longer, because the peer may
// read nothing while it stores the previous chunk.
const bulkWrite = 30 * time.Second

// sendBuffer is how many bytes may wait to be written. A single frame may be larger if nothing else
// waits.
const sendBuffer = 4 << 20

// writePiece is how many bytes are written under one deadline. So a slow peer that keeps reading
// stays connected, and one that reads nothing is cut off.
const writePiece = transport.FramePiece

// keepBuffer is the largest buffer that is kept for reuse.
const keepBuffer = 512 << 10

// ErrClosed is the error of a connection that its own side has closed.
var ErrClosed = errors.New("tcp: connection closed")

// ErrIdle is the error of a connection on which no frame came for ServerConfig.IdleTimeout.
var ErrIdle = errors.New("tcp: no frame arrived within the idle timeout")

// errFull means that there is no room for a frame.
var errFull = errors.New("tcp: send buffer is full")

// Handler handles the frames of a connection. The reading goroutine calls it. A client that ends a
// detour also passes a KindGoAway to the handler of a connection for calls, at any time.
type Handler interface {
	// Frame handles one frame. On a connection for calls, the body belongs to the handler, unless
	// it is a KindReplyPart. Otherwise it is valid only during the call. Frames sent during the
	// call are held until all frames that have arrived are handled. A handler that blocks or runs
	// long must call Conn.Yield first.
	Frame(c *Conn, h transport.Header, body []byte)
	// Closed is called exactly once, after the last Frame has returned. Only Frames that have
	// yielded may still run.
	Closed(c *Conn, err error)
}

// Peer identifies the other end, as it did in the handshake.
type Peer struct {
	Cluster ring.ClusterID
	Node    ring.NodeID // 0 for a client
	Boot    ring.BootID
	Version uint8 // of the protocol that both sides use
	// Principal comes from the certificate, unlike the fields above, which the peer claims.
	Principal
}

// Conn is one connection after its handshake. All methods are safe for concurrent use.
type Conn struct {
	number  uint64 // in the order of arrival at a Server
	nc      net.Conn
	purpose transport.Purpose
	peer    Peer
	times   times
	epoch   func() ring.Epoch // epoch of the newest ring known here, for headers; may be nil
	handler Handler
	large   *budget // limits large bodies from the peer; may be nil
	// direct is for the goroutine that has set writing. It is nil if nc cannot write without
	// blocking.
	direct DirectWriter

	mu   sync.Mutex
	buf  []byte // frames to be written
	free []byte // replaces buf while that is being written
	// rest has the bytes that flush could not write. writing then stays set, and the writer sends
	// them.
	rest    []byte
	writing bool // a goroutine is writing frames taken from buf; no other may write
	batch   bool // the reader is handling frames that arrived together, and will flush afterwards
	room    chan struct{}
	err     error
	told    bool        // GoAway was called
	cutoff  *time.Timer // set by CloseAfterFlush
	wake    chan struct{}
	closed  chan struct{}
	over    chan struct{} // closed after Handler.Closed has returned

	turn     atomic.Uint64 // which goroutine may read: see Yield
	readOver chan struct{} // closed when no goroutine reads any more
	reading                // for the goroutine that may read

	paused atomic.Pointer[chan struct{}] // nil unless reading is paused

	closing atomic.Bool // CloseAfterFlush was called: accept nothing more in either direction
	lastID  atomic.Uint64
	waiting sync.Mutex
	pending map[uint64]chan roundtrip
}

// WriteThrough is a net.Conn that wraps another and passes writes on unchanged. So data may also be
// written directly to the inner connection.
type WriteThrough interface{ WritesTo() net.Conn }

type roundtrip struct {
	resp transport.Response
	err  error
}

func newConn(nc net.Conn, br *bufio.Reader, p transport.Purpose, peer Peer, epoch func() ring.Epoch,
	h Handler) *Conn {
	c := &Conn{
		nc:       nc,
		purpose:  p,
		peer:     peer,
		epoch:    epoch,
		handler:  h,
		times:    defaultTimes,
		wake:     make(chan struct{}, 1),
		closed:   make(chan struct{}),
		over:     make(chan struct{}),
		pending:  make(map[uint64]chan roundtrip),
		readOver: make(chan struct{}),
		reading:  reading{br: br},
	}
	if p == transport.PurposeBulk {
		c.times.write = bulkWrite
	}
	if w := writerOf(nc); w != nil {
		c.direct = w
	} else if w, ok := destination(nc).(DirectWriter); ok {
		c.direct = w
	}
	return c
}

// destination returns the connection that gets the writes to nc unchanged, which may be nc itself.
func destination(nc net.Conn) net.Conn {
	for {
		through, ok := nc.(WriteThrough)
		if !ok {
			return nc
		}
		nc = through.WritesTo()
	}
}

// writerOf returns a writer to the socket of nc, or nil unless writes to nc go directly to a TCP
// connection.
func writerOf(nc net.Conn) *socketWriter {
	t, ok := destination(nc).(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, err := t.SyscallConn()
	if err != nil {
		return nil
	}
	return newSocketWriter(raw)
}

// reason returns why the socket failed if a direct write has learned that, or else err.
func (c *Conn) reason(err error) error {
	if w, ok := c.direct.(*socketWriter); ok {
		return w.reason(err)
	}
	for nc := c.nc; ; {
		switch v := nc.(type) {
		case *Records:
			return v.raw.reason(err)
		case interface{ NetConn() net.Conn }:
			nc = v.NetConn()
		default:
			return err
		}
	}
}

// run runs reader and writer. It returns when both have ended.
func (c *Conn) run() {
	defer close(c.over)
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.write()
	}()
	go c.read(0)
	<-c.readOver
	<-done
	c.failPending()
	c.handler.Closed(c, c.Err())
}

// Peer returns the identity of the other end.
func (c *Conn) Peer() Peer { return c.peer }

// Purpose returns what the connection is for.
func (c *Conn) Purpose() transport.Purpose { return c.purpose }

// RemoteAddr returns the other end's address.
func (c *Conn) RemoteAddr() net.Addr { return c.nc.RemoteAddr() }

// Done is closed when the connection has ended.
func (c *Conn) Done() <-chan struct{} { return c.closed }

// Err returns why the connection ended, or nil while it works. After [Conn.CloseAfterFlush] it
// returns ErrClosed at once.
func (c *Conn) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ended()
}

// ended returns why nothing more can be sent, or nil. The caller must hold the lock.
func (c *Conn) ended() error {
	if c.err == nil && c.closing.Load() {
		return ErrClosed
	}
	return c.err
}

// NextID returns a frame ID that this side has not used on this connection.
func (c *Conn) NextID() uint64 { return c.lastID.Add(1) }

// Close ends the connection. Frames that are not written yet may be lost.
func (c *Conn) Close() { c.close(ErrClosed) }

func (c *Conn) close(err error) {
	c.mu.Lock()
	isFirst := c.err == nil
	if isFirst {
		c.err = err
		close(c.closed)
		if c.cutoff != nil {
			c.cutoff.Stop()
		}
	}
	c.mu.Unlock()
	if isFirst {
		_ = c.nc.Close() // without the lock: the end of a relay closes another Conn
	}
}

// ended reports whether err is a normal end of a connection.
func ended(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, ErrClosed) ||
		errors.Is(err, ErrIdle)
}
