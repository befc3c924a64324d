package suite

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
)

func httpWorkload() Workload {
	w := steady("http", "durable increments of 1,000 objects over HTTP",
		"As spread, but the callers post to the nodes' web ports, over one connection each, "+
			"which stays open. "+addUp,
		bench.Load{Callers: 64, Objects: 1000}, nil)
	w.Web = true
	w.run = func(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
		t, err := newHTTPCounters(ctx, e.Web, "/v1/objects/"+classes.Counter+"/", o.Load)
		if err != nil {
			return nil, err
		}
		return e.drive(ctx, t, o.Load, e.hooks())
	}
	return w
}

// httpCounters is the target whose callers increment counters over HTTP.
type httpCounters struct {
	load bench.Load
	path string // before the key
	keys keys
	free chan *httpConn // one for each caller
}

// NewHTTPCounters returns a target that increments counters over HTTP. The class must have the
// methods of the stock class Counter. addrs are the --web addresses of nodes or gateways that
// require no authentication.
func NewHTTPCounters(addrs []string, class string, load bench.Load) (bench.Target, error) {
	return newHTTPCounters(context.Background(), addrs, "/v1/objects/"+class+"/", load)
}

func newHTTPCounters(ctx context.Context, addrs []string, path string,
	load bench.Load) (bench.Target, error) {
	if len(addrs) == 0 {
		return nil, errors.New(
			"the nodes' web ports are unknown: run this workload on a cluster that bench starts")
	}
	if err := load.Fill(); err != nil {
		return nil, err
	}
	t := &httpCounters{load: load, path: path, keys: newKeys(ctx),
		free: make(chan *httpConn, load.Callers)}
	for i := range load.Callers {
		t.free <- &httpConn{addr: addrs[i%len(addrs)]}
	}
	return t, nil
}

func (t *httpCounters) call(ctx context.Context, object int, method, arg string) (int64, error) {
	c := <-t.free
	defer func() { t.free <- c }()
	b, err := c.post(ctx, t.load.Timeout, t.path+t.keys.of(object)+"/"+method, arg)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(b), 10, 64)
}

// Do implements Target.
func (t *httpCounters) Do(ctx context.Context, op bench.Op) error {
	_, err := t.call(ctx, op.Object, "Increment", "1")
	return err
}

// Verify implements Verifier.
func (t *httpCounters) Verify(ctx context.Context, told *bench.Tally) (*bench.Check, error) {
	return checkCounts(ctx, t.load, told, func(ctx context.Context, i int) (int64, error) {
		return t.call(ctx, i, "Get", "")
	})
}

// Close implements Target.
func (t *httpCounters) Close() error {
	for range t.load.Callers {
		(<-t.free).close()
	}
	return nil
}

// httpConn is a minimal HTTP client on one persistent connection. The client of net/http would use
// more processor time than the server under test.
type httpConn struct {
	addr string
	conn net.Conn // nil before the first request, and after an error
	in   *bufio.Reader
	out  []byte
}

func (c *httpConn) close() {
	if c.conn != nil {
		_ = c.conn.Close()
		c.conn = nil
	}
}

func (c *httpConn) post(ctx context.Context, timeout time.Duration, path,
	body string) (answer []byte, err error) {
	if c.conn == nil {
		if c.conn, err = (&net.Dialer{}).DialContext(ctx, "tcp", c.addr); err != nil {
			return nil, err
		}
		c.in = bufio.NewReader(c.conn)
	}
	defer func() {
		if err != nil {
			c.close()
		}
	}()
	if err := c.conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	c.out = fmt.Appendf(c.out[:0], "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s",
		path, c.addr, len(body), body)
	if _, err := c.conn.Write(c.out); err != nil {
		return nil, err
	}
	return c.read()
}

func (c *httpConn) read() ([]byte, error) {
	line, err := c.in.ReadSlice('\n')
	if err != nil {
		return nil, err
	}
	good := bytes.HasPrefix(line, []byte("HTTP/1.1 200 "))
	status := string(bytes.TrimSpace(line))
	length := 0
	for len(line) > 2 {
		if line, err = c.in.ReadSlice('\n'); err != nil {
			return nil, err
		}
		if n, ok := bytes.CutPrefix(line, []byte("Content-Length: ")); ok {
			if length, err = strconv.Atoi(string(bytes.TrimSpace(n))); err != nil {
				return nil, err
			}
		}
	}
	body := make([]byte, length)
	if _, err := io.ReadFull(c.in, body); err != nil {
		return nil, err
	}
	if !good {
		return nil, fmt.Errorf("%s: %.500s", status, body)
	}
	return body, nil
}
