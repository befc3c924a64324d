package tcp

import (
	"context"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// Pool keeps connections for requests open for a while, so that not every request has to dial.
// Requests to the same peer share a connection. The zero value is ready for use.
type Pool struct {
	mu     sync.Mutex
	conns  map[poolKey]*pooled
	closed bool
}

type poolKey struct {
	addr string
	node ring.NodeID // 0 means any node
}

// poolIdle is how long a connection stays open without a request.
const poolIdle = 5 * time.Second

// pooled is a connection of a Pool and its handler. Pool.mu guards its fields.
type pooled struct {
	Handler
	pool  *Pool
	key   poolKey
	conn  *Conn // nil until it is dialed
	users int
	last  bool // it takes no more requests, and closes after its last one
	idle  *time.Timer
}

// Get returns a shared connection to addr. The caller must call done after its request. If failed
// is true, the next request dials a new connection.
func (p *Pool) Get(ctx context.Context, addr string, hello transport.Hello,
	opts DialOptions) (c *Conn, done func(failed bool), err error) {
	k := poolKey{addr, hello.WantNode}
	p.mu.Lock()
	s := p.conns[k]
	if s != nil && s.conn.Err() == nil {
		s.users++
		s.idle.Stop()
		p.mu.Unlock()
		return s.conn, s.release, nil
	}
	p.mu.Unlock()

	s = &pooled{Handler: opts.Handler, pool: p, key: k, users: 1}
	opts.Handler = s
	if c, err = Dial(ctx, addr, hello, opts); err != nil {
		return nil, nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s.conn = c
	if other := p.conns[k]; p.closed || s.last || other != nil && other.conn.Err() == nil {
		s.last = true
		return c, s.release, nil
	}
	if p.conns == nil {
		p.conns = make(map[poolKey]*pooled)
	}
	s.idle = time.AfterFunc(poolIdle, s.retire)
	s.idle.Stop()
	p.conns[k] = s
	return c, s.release, nil
}

func (s *pooled) release(failed bool) {
	s.pool.mu.Lock()
	s.users--
	if failed {
		s.drop()
	}
	unused := s.users == 0
	if unused && !s.last {
		s.idle.Reset(poolIdle)
	}
	end := unused && s.last
	s.pool.mu.Unlock()
	if end {
		s.conn.Close()
	}
}

// drop removes the connection from the pool, so no new request uses it. The caller holds the lock.
func (s *pooled) drop() {
	s.last = true
	if s.pool.conns[s.key] == s {
		delete(s.pool.conns, s.key)
		s.idle.Stop()
	}
}

// retire closes the connection once it is unused.
func (s *pooled) retire() {
	s.pool.mu.Lock()
	s.drop()
	end := s.users == 0
	s.pool.mu.Unlock()
	if end {
		s.conn.Close()
	}
}

// Frame implements Handler. A peer that stops waits until its connections are closed.
func (s *pooled) Frame(c *Conn, h transport.Header, body []byte) {
	if h.Kind == transport.KindGoAway {
		s.retire()
	}
	s.Handler.Frame(c, h, body)
}

// Closed implements Handler.
func (s *pooled) Closed(c *Conn, err error) {
	s.pool.mu.Lock()
	s.drop()
	s.pool.mu.Unlock()
	s.Handler.Closed(c, err)
}

// Close closes the pool's connections, including those in use.
func (p *Pool) Close() {
	p.mu.Lock()
	p.closed = true
	all := p.conns
	p.conns = nil
	for _, s := range all {
		s.last = true
		s.idle.Stop()
	}
	p.mu.Unlock()
	for _, s := range all {
		s.conn.Close()
	}
}
