package wranglerapi

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

const (
	// clientIdle keeps a token's client for the further requests of its command.
	clientIdle = 30 * time.Second
	loginTime  = 10 * time.Second
	maxClients = 256
)

// clients has a client for each token that is in use.
type clients struct {
	dial func(ctx context.Context, secret string) (*client.Client, error)

	mu     sync.Mutex // nothing is locked under it
	byID   map[string]*sharedClient
	closed bool
}

type sharedClient struct {
	ready  chan struct{} // closed after the next two are set
	client *client.Client
	err    error

	users int // clients.mu guards these two
	idle  *time.Timer
}

func (c Config) dialAs(ctx context.Context, secret string) (*client.Client, error) {
	return client.Dial(ctx, []string{c.Addr},
		&client.Options{Token: secret, Logger: slog.New(slog.DiscardHandler)})
}

// acquire returns the client of a token that the caller has checked.
func (c *clients) acquire(ctx context.Context, id, secret string) (_ *client.Client, release func(),
	_ error) {
	c.mu.Lock()
	s := c.byID[id]
	if s == nil {
		if c.closed || len(c.byID) >= maxClients {
			c.mu.Unlock()
			return nil, nil, transport.Refuse(transport.CodeBusy,
				"cannot log in: the node stops, or serves too many tokens; try again")
		}
		if c.byID == nil {
			c.byID = map[string]*sharedClient{}
		}
		s = &sharedClient{ready: make(chan struct{})}
		s.idle = time.AfterFunc(clientIdle, func() { c.remove(id, s, false) })
		c.byID[id] = s
		go c.logIn(id, s, secret)
	}
	s.users++
	c.mu.Unlock()
	release = func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		s.users--
		s.idle.Reset(clientIdle)
	}
	select {
	case <-s.ready:
		if s.err == nil {
			return s.client, release, nil
		}
		release()
		return nil, nil, s.err
	case <-ctx.Done():
		release()
		return nil, nil, context.Cause(ctx)
	}
}

// logIn does not end with the request that has begun it, because others may wait for it.
func (c *clients) logIn(id string, s *sharedClient, secret string) {
	ctx, cancel := context.WithTimeout(context.Background(), loginTime)
	defer cancel()
	defer close(s.ready)
	if s.client, s.err = c.dial(ctx, secret); s.err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.byID[id] == s { // before anybody learns of the failure, and tries again
			delete(c.byID, id)
		}
	}
}

// remove closes a client if it is unused, or if that is forced.
func (c *clients) remove(id string, s *sharedClient, forced bool) {
	c.mu.Lock()
	removes := c.byID[id] == s && (forced || s.users == 0)
	if removes {
		delete(c.byID, id)
	}
	c.mu.Unlock()
	if !removes {
		return
	}
	<-s.ready
	if s.client != nil {
		s.client.Close()
	}
}

func (c *clients) close() {
	var wg sync.WaitGroup
	defer wg.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	for id, s := range c.byID {
		wg.Go(func() { c.remove(id, s, true) })
	}
}
