package wranglerapi

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/coder/websocket"
)

const (
	sendTime  = time.Minute            // after which a reader that takes nothing counts as gone
	closeTime = 500 * time.Millisecond // for the last words of a tail
)

// tailSocket is the WebSocket of a tail.
type tailSocket struct{ *websocket.Conn }

// acceptSocket has responded if it fails. The connection breaks closeTime after ctx has ended, so
// no reader can hold up a revocation, or the node's stop.
func acceptSocket(ctx context.Context, w http.ResponseWriter, r *http.Request) (tailSocket, error) {
	h := &hijacker{ResponseWriter: w}
	c, err := websocket.Accept(h, r, &websocket.AcceptOptions{Subprotocols: []string{"trace-v1"}})
	if err != nil {
		return tailSocket{}, err
	}
	raw := h.conn
	if secure, ok := raw.(*tls.Conn); ok { // its Close would wait for the reader
		raw = secure.NetConn()
	}
	context.AfterFunc(ctx, func() { time.AfterFunc(closeTime, func() { _ = raw.Close() }) })
	return tailSocket{c}, nil
}

func (s tailSocket) send(items ...*traceItem) error {
	ctx, cancel := context.WithTimeout(context.Background(), sendTime)
	defer cancel()
	for _, item := range items {
		b, err := json.Marshal(item)
		if err == nil {
			err = s.Write(ctx, websocket.MessageText, b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readOptions reads until the socket fails or is closed. Reading also answers Wrangler's pings.
func (s tailSocket) readOptions() error {
	for {
		_, b, err := s.Read(context.Background())
		if err != nil {
			return err
		}
		var options struct{ Debug bool }
		if json.Unmarshal(b, &options) == nil && options.Debug {
			_ = s.send(makeNotice("Ringfence does not support --debug; leave the filters out to " +
				"see all events")) // a failure also ends the next read
		}
	}
}

// hijacker gives the WebSocket a connection whose first frame is masked.
type hijacker struct {
	http.ResponseWriter
	conn net.Conn
}

func (h *hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, rw, err := http.NewResponseController(h.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	h.conn = c
	early, _ := rw.Peek(rw.Reader.Buffered()) // it cannot fail
	masked := &maskedConn{Conn: c, from: io.MultiReader(bytes.NewReader(bytes.Clone(early)), c)}
	return masked, bufio.NewReadWriter(bufio.NewReader(masked), rw.Writer), nil
}

// maskedConn gives a short first frame the mask 0, if it has none. Wrangler sends its first frame
// without a mask, and the library refuses that, as RFC 6455 demands.
type maskedConn struct {
	net.Conn
	from  io.Reader
	begun bool
}

func (c *maskedConn) Read(b []byte) (int, error) {
	if !c.begun {
		c.begun = true
		const maskBit, longestShort = 0x80, 125
		head := make([]byte, 2)
		n, err := io.ReadFull(c.from, head)
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
			return 0, err
		}
		if head = head[:n]; n == 2 && head[1] <= longestShort {
			head = []byte{head[0], head[1] | maskBit, 0, 0, 0, 0}
		}
		c.from = io.MultiReader(bytes.NewReader(head), c.from)
	}
	return c.from.Read(b)
}
