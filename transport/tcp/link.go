package tcp

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/transport"
)

// LinkConfig configures a Link.
type LinkConfig struct {
	Addr  func() string          // returns the peer's present address, or "" if unknown
	Hello func() transport.Hello // returns this node's identity and the wanted peer
	Dial  DialOptions
	// Up is called when the link comes up or goes down, on the link's goroutine. It may be nil.
	Up   func(up bool)
	Fail func(error) // called after each failed attempt; may be nil
}

// Limits of the pause between attempts.
const (
	redialMin = 20 * time.Millisecond
	redialMax = time.Second
)

// connectTime is short, because the kernel waits longer and longer between its own attempts. A new
// attempt reaches a peer that has come back sooner.
const connectTime = 2 * time.Second

// Link keeps one connection to a peer open, and reconnects for ever. It drops frames that it cannot
// send at once. Raft repeats its messages, and old ones would be useless when the peer is back.
type Link struct {
	cfg  LinkConfig
	conn atomic.Pointer[Conn]
	kick chan struct{}
	stop context.CancelFunc
	wg   sync.WaitGroup
}

// NewLink starts a link. Close ends it. The functions in cfg must not call Close.
func NewLink(cfg LinkConfig) *Link {
	if cfg.Dial.ConnectTimeout == 0 {
		cfg.Dial.ConnectTimeout = connectTime
	}
	ctx, cancel := context.WithCancel(context.Background())
	l := &Link{cfg: cfg, kick: make(chan struct{}, 1), stop: cancel}
	l.wg.Go(func() { l.run(ctx) })
	return l
}

// Conn returns the connection while the link is up, else nil.
func (l *Link) Conn() *Conn { return l.conn.Load() }

// TrySendNow sends a frame if the link is up and has room; see [Conn.TrySendNow].
func (l *Link) TrySendNow(h transport.Header, encode func([]byte) []byte) bool {
	c := l.conn.Load()
	return c != nil && c.TrySendNow(h, encode)
}

// Kick makes a link that is down try again at once.
func (l *Link) Kick() {
	select {
	case l.kick <- struct{}{}:
	default:
	}
}

// Close ends the link and its connection. It waits until the handler's Closed has returned, so the
// handler must not call it.
func (l *Link) Close() {
	l.stop()
	l.wg.Wait()
}

func (l *Link) run(ctx context.Context) {
	wait := redialMin
	for ctx.Err() == nil {
		c, err := l.dial(ctx)
		if err != nil {
			if l.cfg.Fail != nil {
				l.cfg.Fail(err)
			}
			wait = min(wait*2, redialMax)
			l.pause(ctx, wait/2+rand.N(wait/2))
			continue
		}
		if c == nil { // no address yet
			l.pause(ctx, redialMax)
			continue
		}
		began := time.Now()
		l.conn.Store(c)
		l.tell(true)
		select {
		case <-c.Done():
		case <-ctx.Done():
			c.Close()
		}
		l.conn.Store(nil)
		<-c.over // the handler must see the end of one connection before the next one begins
		l.tell(false)
		// A peer that accepts and then closes at once is as bad as one that refuses. So there is a
		// pause here too.
		wait = min(wait*2, redialMax)
		if time.Since(began) >= redialMax {
			wait = redialMin
		}
		l.pause(ctx, wait/2+rand.N(wait/2))
	}
}

func (l *Link) dial(ctx context.Context) (*Conn, error) {
	addr := l.cfg.Addr()
	if addr == "" {
		return nil, nil
	}
	return Dial(ctx, addr, l.cfg.Hello(), l.cfg.Dial)
}

func (l *Link) tell(up bool) {
	if l.cfg.Up != nil {
		l.cfg.Up(up)
	}
}

func (l *Link) pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	case <-l.kick:
	}
}
