package web

import (
	"bufio"
	"encoding/base64"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
)

// isUpgrade reports whether r asks for a WebSocket upgrade.
func isUpgrade(r *http.Request) bool {
	return hasToken(r.Header["Upgrade"], "websocket")
}

// checkUpgrade returns an error if r is not a valid upgrade request. The checks in upgrade come too
// late: by then the object has accepted the socket.
func checkUpgrade(r *http.Request) *actor.Error {
	switch {
	case !isUpgrade(r) || !hasToken(r.Header["Connection"], "upgrade"):
		return refusal(actor.CodeBadArgument, "this path is for WebSockets: "+
			"a proxy in front must forward the headers Connection and Upgrade")
	case r.Method != http.MethodGet:
		return refusal(actor.CodeBadArgument, "a WebSocket handshake must use GET, not %.20q",
			r.Method)
	case r.ProtoMajor != 1 || r.ProtoMinor < 1:
		return refusal(actor.CodeBadArgument, "WebSockets need HTTP/1.1, not %.10q: "+
			"a proxy in front must use that version", r.Proto)
	case r.Header.Get("Sec-Websocket-Version") != socketVersion:
		return refusal(actor.CodeBadArgument, "unsupported WebSocket version %.10q: want %s",
			r.Header.Get("Sec-Websocket-Version"), socketVersion)
	case len(r.Header["Sec-Websocket-Key"]) > 1:
		return refusal(actor.CodeBadArgument, "the request has %d Sec-WebSocket-Key "+
			"headers: want one", len(r.Header["Sec-Websocket-Key"]))
	}
	key := r.Header.Get("Sec-Websocket-Key")
	if b, err := base64.StdEncoding.DecodeString(key); err != nil || len(b) != 16 {
		return refusal(actor.CodeBadArgument,
			"the header Sec-WebSocket-Key is %.40q: want 16 bytes in Base64", key)
	}
	return nil
}

// socketVersion is the version of the protocol in RFC 6455.
const socketVersion = "13"

// refuseUpgrade responds with the error of checkUpgrade. It names the version that the port knows,
// as section 4.4 of the RFC requires.
func refuseUpgrade(w http.ResponseWriter, bad *actor.Error) {
	w.Header().Set("Sec-Websocket-Version", socketVersion)
	writeError(w, bad)
}

func hasToken(values []string, want string) bool {
	return slices.ContainsFunc(tokens(values),
		func(t string) bool { return strings.EqualFold(t, want) })
}

func tokens(values []string) (all []string) {
	for _, v := range values {
		for t := range strings.SplitSeq(v, ",") {
			if t = strings.TrimSpace(t); t != "" {
				all = append(all, t)
			}
		}
	}
	return all
}

// heartbeats is the subprotocol of ringfence.js: see heartbeat.
const heartbeats = "ringfence.v1"

// chooseProtocol returns at most one subprotocol. Browsers close the connection if the server
// selects none of theirs. Unless the response names one, the page knows best which one the class
// speaks, so that is its first.
func chooseProtocol(w http.ResponseWriter, r *http.Request) []string {
	offered := tokens(r.Header["Sec-Websocket-Protocol"])
	if slices.Contains(offered, heartbeats) {
		return []string{heartbeats}
	}
	if named := w.Header().Get("Sec-Websocket-Protocol"); slices.Contains(offered, named) {
		return []string{named}
	}
	return offered[:min(1, len(offered))]
}

// addHeader adds headers to the response that upgrades, except those that would change the framing.
func addHeader(w http.ResponseWriter, header http.Header) {
	for name, values := range header {
		switch name = http.CanonicalHeaderKey(name); name {
		case "Content-Length", "Transfer-Encoding", "Sec-Websocket-Extensions":
		default:
			w.Header()[name] = append(w.Header()[name], values...)
		}
	}
}

// upgrade upgrades the request to the WebSocket of s. On error it has already responded.
func (s *socket) upgrade(w http.ResponseWriter, r *http.Request,
	protocols []string) (*websocket.Conn, error) {
	var library net.Conn = &s.wire
	if s.limit == transport.MaxWideMessage {
		s.half = newHalfOpen(&s.wire)
		library = s.half
	}

	conn, err := websocket.Accept(takeover{w, &s.wire, library}, r, &websocket.AcceptOptions{
		Subprotocols:       protocols,
		InsecureSkipVerify: true, // the gate has checked the origin
		OnPingReceived:     s.pinged,
		OnPongReceived:     s.ponged,
	})
	if err != nil {
		return nil, err
	}
	conn.SetReadLimit(-1) // see readMessage
	return conn, nil
}

// takeover makes Hijack return a wire with small buffers.
type takeover struct {
	http.ResponseWriter
	wire    *wire
	library net.Conn // wire, or what stands before it
}

// idleBuffer is the size of a socket's read and write buffers. Those of net/http are larger than an
// idle socket needs.
const idleBuffer = 512

func (t takeover) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	nc, rw, err := http.NewResponseController(t.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	t.wire.Conn, nc = nc, t.library
	if rw.Reader.Buffered() == 0 {
		rw.Reader = bufio.NewReaderSize(nc, idleBuffer)
	}
	rw.Writer = bufio.NewWriterSize(nc, idleBuffer)
	return nc, rw, nil
}
