package mail

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/textproto"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const hangUp = "hang up"

// narrowRelay serves a few connections at once, and refuses the others.
type narrowRelay struct {
	places        chan struct{}
	verb, refusal string // "" is the greeting, and "." the end of a message
	work          time.Duration
	dials, taken  atomic.Int32
}

func newNarrowRelay(places int, verb, refusal string) (*narrowRelay, *Relay) {
	n := &narrowRelay{places: make(chan struct{}, places), verb: verb, refusal: refusal,
		work: 300 * time.Millisecond}
	r := NewRelay(Endpoint{Security: Plaintext}, slog.New(slog.DiscardHandler))
	r.dial = func(context.Context, string, string) (net.Conn, error) {
		n.dials.Add(1)
		near, far := net.Pipe()
		go n.serve(textproto.NewConn(far))
		return near, nil
	}
	return n, r
}

func (n *narrowRelay) serve(c *textproto.Conn) {
	defer c.Close()
	for verb := ""; ; {
		if verb == n.verb {
			select {
			case n.places <- struct{}{}:
				// Like Exim, it notices the end of a connection a little late.
				defer func() { time.AfterFunc(time.Millisecond, func() { <-n.places }) }()
			default:
				if n.refusal != hangUp {
					_ = c.PrintfLine("%s", n.refusal)
				}
				return
			}
		}

		switch verb {
		case "DATA":
			_ = c.PrintfLine("354 ok") // the next read fails too
			_, _ = c.ReadDotBytes()
			verb = "."
			continue
		case ".":
			time.Sleep(n.work)
			n.taken.Add(1)
		}
		_ = c.PrintfLine("250 ok")
		line, err := c.ReadLine()
		if err != nil {
			return
		}
		verb, _, _ = strings.Cut(line, " ")
	}
}

// sendAtOnce returns how many messages the relay has accepted.
func sendAtOnce(ctx context.Context, r *Relay, count int) int {
	var sent atomic.Int32
	var senders sync.WaitGroup
	for i := range count {
		m := letter
		m.Raw = fmt.Appendf(nil, "Subject: %d\r\n\r\nhi\r\n", i)
		senders.Go(func() {
			if r.Send(ctx, m) == nil {
				sent.Add(1)
			}
		})
	}
	senders.Wait()
	return int(sent.Load())
}

var fullRelays = [][2]string{{"", "421 4.7.0 too many connections"}, {"", hangUp},
	{"MAIL", "421 too many"}, {".", "432 4.3.2 Concurrent connections limit exceeded"}}

func TestMessagesTakeTurnsAtARelayWithFewConnections(t *testing.T) {
	for _, full := range fullRelays {
		for _, c := range []struct{ places, count int }{{3, 10}, {3, 100}, {1, 50}} {
			synctest.Test(t, func(t *testing.T) {
				n, r := newNarrowRelay(c.places, full[0], full[1])
				sent := sendAtOnce(t.Context(), r, c.count)
				if sent != c.count || int(n.taken.Load()) != sent || statusOf(r).Failed > 0 ||
					int(n.dials.Load()) > 2*c.count {
					t.Errorf("%q, %+v: %d sent and %d taken, with %d connections", full, c, sent,
						n.taken.Load(), n.dials.Load())
				}
			})
		}
	}
}

func TestARelayThatRefusesEverybodyFailsAtOnce(t *testing.T) {
	for _, full := range fullRelays {
		synctest.Test(t, func(t *testing.T) {
			n, r := newNarrowRelay(maxSending, full[0], full[1])
			sendAtOnce(t.Context(), r, 10) // these leave no vacancies behind
			time.Sleep(time.Second)
			for range maxSending {
				n.places <- struct{}{}
			}

			began := time.Now()
			sent := sendAtOnce(t.Context(), r, 100)
			if sent > 0 || n.dials.Load() != 110 || time.Since(began) > 0 {
				t.Errorf("%q: %d connections in %v", full, n.dials.Load(), time.Since(began))
			}
		})
	}
}

func TestOnlyARefusalForLackOfRoomIsRepeated(t *testing.T) {
	for _, c := range [][2]string{{".", hangUp}, {".", "451 4.3.0 later"}, {"", "554 go away"}} {
		synctest.Test(t, func(t *testing.T) {
			n, r := newNarrowRelay(3, c[0], c[1])
			if sent := sendAtOnce(t.Context(), r, 10); sent != 3 || n.dials.Load() != 10 {
				t.Errorf("%q: %d sent, with %d connections", c, sent, n.dials.Load())
			}
		})
	}
}

func TestTheWaitForAVacancyIsBounded(t *testing.T) {
	for _, patience := range []time.Duration{time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			n, r := newNarrowRelay(1, "", "421 full")
			n.work = 2 * turnTime
			var first sync.WaitGroup
			defer first.Wait()
			first.Go(func() { sendAtOnce(t.Context(), r, 1) })
			synctest.Wait()

			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			began := time.Now()
			if sendAtOnce(ctx, r, 5) > 0 || time.Since(began) != min(patience, turnTime) {
				t.Errorf("with %v, the wait took %v", patience, time.Since(began))
			}
		})
	}
}

func TestARelayFullOfOurMessagesIsNoOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, r := newNarrowRelay(3, "", "421 full")
		var senders sync.WaitGroup
		defer senders.Wait()
		senders.Go(func() { sendAtOnce(t.Context(), r, 10) })
		synctest.Wait()

		if f := r.probe(t.Context()); f != nil {
			t.Error(f.summary())
		}
	})
}
