package js

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// This file opens WebSockets to other servers. runtime/websocket-client.js is its other half.

var clientSocketFuncs = map[string]stepFunc{
	"dialServer":   (*step).dialServer,
	"dialObject":   (*step).dialObject,
	"readServer":   (*step).readServer,
	"sendToServer": (*step).sendToServer,
	"closeServer":  (*step).closeServer,
	"retryServer":  (*step).retryServer,
}

// serverConn is a *websocket.Conn or an *endConn.
type serverConn interface {
	Reader(context.Context) (websocket.MessageType, io.Reader, error)
	Write(context.Context, websocket.MessageType, []byte) error
	Close(code websocket.StatusCode, reason string) error
	CloseNow() error
}

// clientSocket is a WebSocket to a server. It takes the place of the body of its response: it has
// the number of that inlet, and ends with it.
type clientSocket struct {
	inlet  *inlet
	conn   serverConn
	frames *handshake.Writer // under conn; nil for an endConn

	// See socket_client_read.go.
	reads    chan operation // has capacity 1: JavaScript reads one frame at a time
	received budget.Account
	handed   atomic.Int64 // the charge for the message that JavaScript has got last
	unpaused int          // the cost of the messages since the last pause; only steps use it

	// See socket_client_write.go.
	unsent     budget.Account
	stopWriter context.CancelFunc
	news       chan struct{} // has capacity 1
	written    chan struct{} // closed when the writer has ended
	ending     error         // how the writer has ended the connection; read it after written

	mu      sync.Mutex // taken under the isolate's lock
	queue   []*parcel
	queued  int  // bytes
	closing bool // the queue takes no more
	drained bool // the reader has ended
}

// findClientSocket returns nil if the socket has ended. It does not find the sockets of other
// instances, whose messages would pass the wrong output gate.
func (s *step) findClientSocket(number int) *clientSocket {
	if l := s.in.iso.inlet(number); l != nil && l.in == s.in && l.isOpen.Load() {
		return l.socket
	}
	return nil
}

// dialServer is fetch for an upgrade, with the same gate, transport and mark.
func (s *step) dialServer(a engine.Args) (any, error) {
	req, err := outgoing(http.MethodGet, a.Text(2), a.Text(3), nil, s.in.findRequest())
	if errors.Is(err, errLoop) {
		return nil, engine.Throw("Error", "%v", err)
	} else if err != nil {
		return nil, engine.Throw("TypeError", "Fetch API cannot load: %s", a.Text(2))
	}
	op, err := s.begin(a)
	if err != nil {
		return nil, err
	}
	l, keepEncoded := s.in.newInlet(a.Int(1)), a.Bool(4)
	transport := s.traceTransport(a.Text(2))
	s.leave(func(err error) {
		if err != nil {
			l.close()
			op.complete(nil, err)
			return
		}
		frames := &handshake.Writer{Masks: true}
		switch conn, resp, err := dialSocket(transport, req.WithContext(l.life), frames); {
		case err != nil:
			l.close()
			op.failFetch(err)
		case conn == nil:
			op.complete(l.receive(resp, keepEncoded).list(), nil)
		default:
			conn.SetReadLimit(maxServerMessage)
			l.openSocket(conn, frames)
			head := answer{status: resp.StatusCode, lines: headerLines(resp.Header)}
			op.complete(head.list(), nil)
		}
	})
	return nil, nil
}

func (l *inlet) openSocket(conn serverConn, frames *handshake.Writer) {
	b := l.in.iso.rt.budget
	ctx, cancel := context.WithCancel(context.Background())
	l.socket = &clientSocket{inlet: l, conn: conn, frames: frames, reads: make(chan operation, 1),
		received: b.Account(budget.Sockets), unsent: b.Account(budget.Sockets),
		news: make(chan struct{}, 1), written: make(chan struct{}), stopWriter: cancel}
	l.unread = time.AfterFunc(unreadTime, l.close)
	l.onClose(func() { l.unread.Stop() })
	l.isOpen.Store(true)
	go l.socket.runReader()
	go l.socket.runWriter(ctx)
}

// dialSocket returns a response without a connection if the server does not upgrade.
func dialSocket(transport http.RoundTripper, req *http.Request,
	frames *handshake.Writer) (*websocket.Conn, *http.Response, error) {
	req.Header.Del("Sec-WebSocket-Extensions") // a browser's offer, which a Worker has passed on
	offered := strings.FieldsFunc(strings.Join(req.Header.Values("Sec-WebSocket-Protocol"), ","),
		func(r rune) bool { return r == ',' || r == ' ' })
	u := &upgradeTrip{transport: transport, req: req, frames: frames}
	conn, resp, err := websocket.Dial(req.Context(), "ws://replaced", &websocket.DialOptions{
		HTTPClient: &http.Client{Transport: u}, HTTPHeader: req.Header, Subprotocols: offered})
	if errors.Is(err, errNotUpgraded) {
		return nil, u.resp, u.err
	}
	return conn, resp, err
}

// upgradeTrip sends req with the headers of package websocket. It hides every outcome but an
// upgrade from that package, which would follow redirects and keep only the start of a body.
type upgradeTrip struct {
	transport http.RoundTripper
	req       *http.Request
	frames    *handshake.Writer
	resp      *http.Response
	err       error
}

var errNotUpgraded = errors.New("the server has not upgraded the connection")

func (u *upgradeTrip) RoundTrip(upgrade *http.Request) (*http.Response, error) {
	u.req.Header = upgrade.Header
	u.resp, u.err = u.transport.RoundTrip(u.req)
	if u.err != nil || u.resp.StatusCode != http.StatusSwitchingProtocols {
		return nil, errNotUpgraded
	}
	if conn, ok := u.resp.Body.(io.ReadWriteCloser); ok {
		u.frames.To = conn
		u.resp.Body = upgradedConn{conn, u.frames}
	}
	return u.resp, nil
}

// upgradedConn is the connection of a WebSocket to a server.
type upgradedConn struct {
	io.ReadCloser
	io.Writer
}

func (c upgradedConn) Read(b []byte) (int, error) {
	return handshake.ReadFrames(c.ReadCloser, b)
}

// explainEnd returns the close frame for a socket that JavaScript has left open. For an object it
// also logs the end, because no listener is left to notice it.
func (c *clientSocket) explainEnd() websocket.CloseError {
	in := c.inlet.in
	why := context.Cause(in.life)
	if why == nil || why == errRequestEnded {
		return websocket.CloseError{Code: websocket.StatusGoingAway}
	}
	if in.object != nil {
		in.iso.rt.cfg.Logger.Info("a WebSocket to a server was closed with its object's instance",
			"worker", in.iso.version.Worker, "object", in.name(),
			"advice", "reconnect from an alarm if it must stay open")
	}
	return websocket.CloseError{Code: codeRestart}
}
