package mail

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
)

const (
	maxSending = 16 // relays limit the connections of a client
	// turnTime is how long a message waits for a connection. It does not count towards the other
	// limits, or a backlog would cut messages off in the middle, and leave their outcome unknown.
	turnTime = 30 * time.Second
	dialTime = time.Minute

	// RFC 5321, section 4.5.3.2, gives a relay stepTime for a reply or a block of text, and endTime
	// to confirm the message, which it may have queued long before. A client that gives up earlier
	// causes duplicates.
	stepTime = 5 * time.Minute
	endTime  = 10 * time.Minute
	quitTime = time.Second
)

// Relay implements email.Relay. Each message has its own connection, so a failure never comes from
// a stale one.
type Relay struct {
	to    Endpoint
	log   *slog.Logger
	tls   *tls.Config
	dial  func(ctx context.Context, network, addr string) (net.Conn, error)
	turns chan struct{}
	crowd *crowd

	sent, failed, unknown atomic.Uint64
	outage                atomic.Value  // a string: why the probes fail, or ""
	doubts                chan struct{} // asks Watch for a probe
}

// NewRelay returns a Relay, and does not connect yet.
func NewRelay(to Endpoint, log *slog.Logger) *Relay {
	return &Relay{to: to, log: log, tls: &tls.Config{ServerName: to.Host},
		dial: (&net.Dialer{Timeout: dialTime}).DialContext, crowd: newCrowd(),
		turns: make(chan struct{}, maxSending), doubts: make(chan struct{}, 1)}
}

// Send gives a message to the relay, for all recipients or for none. Its error is an *email.Error.
func (r *Relay) Send(ctx context.Context, m email.Message) error {
	f := r.send(ctx, m)
	if f == nil {
		r.sent.Add(1)
		r.outage.Store("")
		return nil
	}

	if f.isUnknown() {
		r.unknown.Add(1)
	} else {
		r.failed.Add(1)
	}
	if f.isEarly() && !errors.Is(ctx.Err(), context.Canceled) {
		r.askForProbe()
	}
	return f.forWorker()
}

func (r *Relay) send(ctx context.Context, m email.Message) *failure {
	turn, cancel := context.WithTimeout(ctx, turnTime)
	defer cancel()
	select {
	case r.turns <- struct{}{}:
		defer func() { <-r.turns }()
	case <-turn.Done():
		busy := fmt.Errorf("all %d connections are busy", maxSending)
		return &failure{stageConnection, cmp.Or(ctx.Err(), busy)}
	}

	return r.crowd.run(turn, func() *failure {
		return r.converse(ctx, func(c *relayConn) *failure { return c.submit(m) })
	})
}

// converse connects, logs in, and calls use.
func (r *Relay) converse(ctx context.Context, use func(*relayConn) *failure) *failure {
	conn, err := r.dial(ctx, "tcp", net.JoinHostPort(r.to.Host, r.to.Port))
	if err != nil {
		return &failure{stageConnection, err}
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	var c relayConn
	f := c.open(conn, r.to, r.tls)
	if f == nil {
		f = use(&c)
	}
	if f != nil && f.reply() == nil && ctx.Err() != nil {
		f.err = context.Cause(ctx)
	}
	c.quit()
	return f
}
