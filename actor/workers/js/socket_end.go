package js

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// endConn is an object's WebSocket to a service or to an object. The object uses it through a
// clientSocket, so each message passes the output gate. A remoteLink has no gate, and could reveal
// a lost write.
type endConn struct {
	end     handshake.End
	service *program.Program // of the far end; nil for an object
	closing sync.Once
	news    chan struct{} // has capacity 1

	mu    sync.Mutex // taken under the isolate's lock
	queue actions    // from the far end
}

func newEndConn(l *inlet, end handshake.End) *endConn {
	c := &endConn{end: end, news: make(chan struct{}, 1)}
	c.queue.account = l.in.iso.rt.budget.Account(budget.Sockets)
	l.onClose(c.queue.account.Close)
	end.Attach(c.push)
	return c
}

func (c *endConn) push(a *subscription.Action) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queue.push(a)
	notify(c.news)
}

// Reader waits for the next message, or until either side closes.
func (c *endConn) Reader(context.Context) (websocket.MessageType, io.Reader, error) {
	for {
		c.mu.Lock()
		a := c.queue.pop()
		c.mu.Unlock()
		switch {
		case a == nil:
			<-c.news
		case a.Kind == subscription.CloseSocket:
			return 0, nil, websocket.CloseError{Code: websocket.StatusCode(a.Code),
				Reason: string(a.Data)}
		case a.Kind == subscription.SendBinary:
			return websocket.MessageBinary, bytes.NewReader(a.Data), nil
		default:
			return websocket.MessageText, bytes.NewReader(a.Data), nil
		}
	}
}

// Write waits until the far end takes the message, for a minute at most.
func (c *endConn) Write(ctx context.Context, kind websocket.MessageType, data []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if code, reason := c.end.Message(kind == websocket.MessageBinary, data); code != 0 {
		c.finish(code, reason)
		return net.ErrClosed
	}
	return nil
}

func (c *endConn) Close(code websocket.StatusCode, reason string) error {
	c.finish(int(code), reason)
	return nil
}

func (c *endConn) CloseNow() error { return c.Close(codeLost, "") }

// finish tells both sides of the first close. It does not wait for the far end, which may have no
// owner for long. After a proper close, the reader first gets that end's last messages.
func (c *endConn) finish(code int, reason string) {
	c.closing.Do(func() {
		confirm := func() { c.push(closeAction(code, reason)) }
		if code == codeLost || code == codeRestart {
			confirm()
		}
		go func() {
			defer time.AfterFunc(closeTime, confirm).Stop()
			c.end.Closed(code, reason)
			confirm()
		}()
	})
}
