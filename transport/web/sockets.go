package web

import (
	"net/http"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/memory"
)

// maxSockets is how many WebSockets a port holds. Each takes a file descriptor and some 10 KiB.
const maxSockets = 65536

// sockets are the WebSockets of a port.
type sockets struct {
	backlog *backlog
	ahead   budget // see inbox
	uploads uploads
	every   time.Duration // see pingEvery
	most    int
	meter   Meter

	mu      sync.Mutex
	open    map[*socket]struct{}
	servers map[*http.Server]bool // servers that call stop on shutdown
	stopped bool
}

func newSockets(pages http.Handler) *sockets {
	ahead := memory.Pool(maxAllAhead, maxAllAhead/4) // two of the largest messages fit
	return &sockets{backlog: newBacklog(), ahead: budget{most: ahead}, every: pingEvery,
		most: maxSockets, open: map[*socket]struct{}{}, servers: map[*http.Server]bool{},
		meter: noMeter{}, uploads: uploads{account: openAccount(pages)}}
}

// enter makes a socket for a request. The caller must call done when the socket has ended and its
// object knows.
func (p *sockets) enter(r *http.Request) (s *socket, done func(), bad *actor.Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if srv, ok := r.Context().Value(http.ServerContextKey).(*http.Server); ok && !p.servers[srv] {
		p.servers[srv] = true
		srv.RegisterOnShutdown(p.stop)
	}
	switch {
	case p.stopped:
		return nil, nil, refusal(actor.CodeStopping, "this gateway is stopping: connect to another")
	case len(p.open) >= p.most:
		return nil, nil, refusal(actor.CodeOverloaded,
			"this gateway is at its limit of %d WebSockets: connect to another", p.most)
	}
	s = newSocket(p)
	p.open[s] = struct{}{}
	leave := func() {}
	if c, ok := r.Context().Value(connKey{}).(*conn); ok {
		c.l.sockets.Add(1)
		leave = func() {
			c.l.sockets.ended.Add(1)
			c.l.sockets.Done()
		}
	}
	return s, func() {
		p.mu.Lock()
		delete(p.open, s)
		p.mu.Unlock()
		leave()
	}, nil
}

// stop closes all sockets. Their pages connect to another gateway.
func (p *sockets) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = true
	for s := range p.open {
		go s.end(websocket.CloseError{Code: websocket.StatusServiceRestart,
			Reason: "this gateway is stopping"})
	}
}
