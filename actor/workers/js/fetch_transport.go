package js

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/workers/egress"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

const (
	// An HTTP/2 connection gets a ping after pingTime of silence, and is closed if the answer takes
	// as long again. All requests to a host share it, so a dead one would stop them all.
	pingTime = 10 * time.Second
	// connectionBytes is about the size of a connection's buffers and goroutines.
	connectionBytes = 32 << 10
)

// fetchTransport sends the HTTP requests of JavaScript. It ignores HTTP_PROXY, because a
// proxy would connect to addresses that the rules have not seen.
type fetchTransport struct {
	*http.Transport
	dial    func(ctx context.Context, network, address string) (net.Conn, error)
	memory  budget.Account
	open    atomic.Int64 // connections, including those being dialed
	maxOpen int64
	offline Offline // may be nil
}

func newTransport(rules *egress.Rules, b *budget.Budget) *fetchTransport {
	t := &fetchTransport{dial: fetchDialer{rules: rules}.dialAllowed,
		memory: b.Account(budget.Sockets), maxOpen: readFileLimit() / 2}
	t.Transport = &http.Transport{
		DialContext:            t.dialCounted,
		TLSHandshakeTimeout:    10 * time.Second,
		ForceAttemptHTTP2:      true,
		HTTP2:                  &http.HTTP2Config{SendPingTimeout: pingTime, PingTimeout: pingTime},
		DisableCompression:     true,
		MaxIdleConns:           256,
		MaxIdleConnsPerHost:    32,
		IdleConnTimeout:        time.Minute,
		MaxResponseHeaderBytes: 256 << 10,
	}
	return t
}

// RoundTrip never repeats a request that may have had an effect. If a server hangs up, net/http
// sends a POST with one of these headers again on every idle connection, but it knows only their
// canonical spelling. Clearing GetBody instead would miss requests without a body, and would fail
// requests that the server is known not to have received.
func (t *fetchTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	for _, name := range []string{"Idempotency-Key", "X-Idempotency-Key"} {
		if values, ok := req.Header[name]; ok {
			req = req.Clone(req.Context())
			delete(req.Header, name)
			req.Header[strings.ToLower(name)] = values
		}
	}
	return t.Transport.RoundTrip(req)
}

// dialCounted bounds the connections of all Workers together. Otherwise a slow server could make
// them take the files and the memory that the node needs for its data.
func (t *fetchTransport) dialCounted(ctx context.Context, network, address string) (net.Conn,
	error) {
	return t.count(ctx, address, func() (net.Conn, error) { return t.dial(ctx, network, address) })
}

// count counts the connection that dial opens, until it is closed.
func (t *fetchTransport) count(ctx context.Context, address string,
	dial func() (net.Conn, error)) (net.Conn, error) {
	if t.offline != nil {
		t.offline.NoteRequest()
	}
	if err := t.memory.Wait(ctx, connectionBytes); err != nil {
		return nil, err
	}
	release := sync.OnceFunc(func() {
		t.open.Add(-1)
		t.memory.Release(connectionBytes)
	})
	if t.open.Add(1) > t.maxOpen {
		release()
		return nil, fmt.Errorf("cannot connect to %s: Workers have %d connections, half of this "+
			"process's limit of open files; send fewer requests at once, or raise that limit",
			address, t.maxOpen)
	}
	c, err := dial()
	if err != nil {
		release()
		return nil, err
	}
	return &countedConn{c, release}, nil
}

type countedConn struct {
	net.Conn
	release func()
}

func (c *countedConn) Close() error {
	defer c.release()
	return c.Conn.Close()
}

// CloseWrite ends only the sending half.
func (c *countedConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}
