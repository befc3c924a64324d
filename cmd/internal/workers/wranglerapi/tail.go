package wranglerapi

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	purposeTail = "tail"
	// maxTails leaves half of each node's readers to `ringfence tail` and the console.
	maxTails = 32
	// tailTicketTime is short, because a proxy may log the URL. Wrangler connects at once.
	tailTicketTime = time.Minute
	tailTime       = 6 * time.Hour
	tokenLook      = time.Second // between two checks of a tail's token
)

func (s *Server) listTailRoutes() []route {
	return []route{
		{pattern: "POST " + script + "/tails", right: access.Watch, answer: s.createTail},
		{pattern: "GET " + root + "/tails/{ticket}", right: access.Watch, purpose: purposeTail,
			answer: s.serveTail},
		// A tail is only its socket, which Wrangler has closed by now.
		{pattern: "DELETE " + script + "/tails/{tail}", right: access.Watch,
			answer: func(*request) (any, error) { return struct{}{}, nil }},
	}
}

func (s *Server) createTail(q *request) (any, error) {
	var body struct{ Filters []map[string]json.RawMessage }
	if err := q.readJSON(&body); err != nil {
		return nil, err
	}
	filter, err := encodeFilter(body.Filters)
	if err != nil {
		return nil, err
	}
	table, _, err := deploy.List(q.Context(), q.client)
	if err != nil {
		return nil, err
	}
	if table.Workers[q.worker] == nil {
		return nil, fmt.Errorf("cannot tail %s: it is not deployed; check its name, and --env",
			q.worker)
	}
	// Wrangler does not show why a socket is refused.
	_, leave, err := s.tails.enter()
	if err != nil {
		return nil, err
	}
	leave()
	ticket, err := q.issueTicket(purposeTail, filter, time.Now().Add(tailTicketTime))
	if err != nil {
		return nil, err
	}
	scheme := "ws"
	if q.isSecure() {
		scheme = "wss"
	}
	return map[string]any{"id": rand.Text(),
		"url":        scheme + "://" + q.Host + root + "/tails/" + ticket,
		"expires_at": time.Now().Add(tailTime).UTC().Truncate(time.Second)}, nil
}

func (s *Server) serveTail(q *request) (any, error) {
	var filter tailFilter
	if err := json.Unmarshal([]byte(q.ticket.Data), &filter); err != nil {
		return nil, err
	}
	stopping, leave, err := s.tails.enter()
	if err != nil {
		return nil, err
	}
	defer leave()
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, end := context.WithCancelCause(stopping)
	defer end(nil)
	wg.Go(func() { end(s.watchToken(ctx, q.token.ID)) })

	// Wrangler says "Connected" after the handshake, and no later event may be missed.
	f := newFollower(q.client, s.Addr, q.worker, filter)
	wg.Go(func() { end(f.run(ctx)) })
	select {
	case <-f.begun:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	socket, err := acceptSocket(ctx, q.w, q.Request)
	if err != nil {
		return written{}, nil
	}
	wg.Go(func() { end(socket.readOptions()) })
	for ctx.Err() == nil {
		select {
		case items := <-f.items:
			if err := socket.send(items...); err != nil {
				end(err)
			}
		case <-ctx.Done():
		}
	}
	// After any other code than 1000, Wrangler 4 makes a new tail, or fails.
	_ = socket.send(makeNotice("The tail has ended: %v", context.Cause(ctx))) // it may have left
	_ = socket.Close(websocket.StatusGoingAway, "")
	return written{}, nil
}

// watchToken returns why a tail must end. It does not rely on the nodes' refusals, because a tail
// whose reader has stalled asks them nothing.
func (s *Server) watchToken(ctx context.Context, id string) error {
	for began := time.Now(); time.Since(began) < tailTime; {
		if err := sleep.For(ctx, tokenLook); err != nil {
			return err
		}
		if _, err := s.Tokens.FindValid(id); err != nil {
			return err
		}
	}
	return errors.New("it has expired; run the command again")
}

// tails bounds the tails of a node, and ends them.
type tails struct {
	running sync.WaitGroup

	mu     sync.Mutex // nothing is locked under it
	ends   map[context.Context]context.CancelCauseFunc
	closed bool
}

var errStopping = refuse(http.StatusServiceUnavailable, codeUnavailable,
	"the node stops; run the command again")

// enter returns a context that close ends.
func (t *tails) enter() (_ context.Context, leave func(), _ error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.closed:
		return nil, nil, errStopping
	case len(t.ends) >= maxTails:
		return nil, nil, refuse(http.StatusTooManyRequests, codeUnavailable,
			"cannot tail: this node serves %d tails already; end one of them", maxTails)
	case t.ends == nil:
		t.ends = map[context.Context]context.CancelCauseFunc{}
	}
	ctx, end := context.WithCancelCause(context.Background())
	t.ends[ctx] = end
	t.running.Add(1)
	return ctx, func() {
		end(nil)
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.ends, ctx)
		t.running.Done()
	}, nil
}

// close takes at most closeTime.
func (t *tails) close() {
	t.mu.Lock()
	t.closed = true
	for _, end := range t.ends {
		end(errStopping)
	}
	t.mu.Unlock()
	t.running.Wait()
}
