//go:build slow

package nodecmd

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/transport/secure"
)

// turnstile holds each call until open is closed.
type turnstile struct{ entered, open chan struct{} }

func (s turnstile) Pass(ctx context.Context, text string) (string, error) {
	s.entered <- struct{}{}
	<-s.open
	return text, nil
}

// meteredNode counts the bytes that the web port reads from pipes.
type meteredNode struct {
	*node.Node
	hasPipes bool
	read     atomic.Int64
}

func (n *meteredNode) Pipe(addr string) (net.Conn, bool) {
	if !n.hasPipes {
		return nil, false
	}
	nc, ok := n.Node.Pipe(addr)
	return meteredConn{nc, &n.read}, ok
}

type meteredConn struct {
	net.Conn
	read *atomic.Int64
}

func (c meteredConn) WritesTo() net.Conn { return c.Conn }

func (c meteredConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.read.Add(int64(n))
	return n, err
}

// runBeside runs a node with TLS and its web port until the test ends, and returns the port's URL.
func runBeside(t *testing.T, n *meteredNode, cfg node.Config, class actor.Class) string {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	id := secure.Identity{Cluster: "test"}
	id.Role, id.Name = "node", "first"
	cfg.TLS, cfg.Data = t.TempDir(), t.TempDir()
	check(secure.NewAuthority(cfg.TLS, id.Cluster, day))
	check(secure.Issue(cfg.TLS, cfg.TLS, id, time.Hour))

	cfg.Listen, cfg.Gossip = "127.0.0.1:0", "127.0.0.1:0"
	cfg.Shards, cfg.Timing = 2, "slow"
	cfg.Logger = slog.New(slog.DiscardHandler)
	var err error
	n.Node, err = node.New(cfg, class)
	check(err)
	port, err := openWeb(&shell.App{Classes: []actor.Class{class}, Out: io.Discard},
		WebFlags{addr: "127.0.0.1:0", tls: cfg.TLS, Open: true}, cfg.Logger)
	check(err)
	port.delay = newStopDelay(stopDelayFlag{}, cfg.Logger)

	ended := make(chan error)
	go func() { ended <- port.beside(t.Context(), n, wiring.Of(n).Ring, 10*time.Second) }()
	t.Cleanup(func() { check(<-ended) })
	<-n.Serving()
	return "http://" + port.ln.Addr().String()
}

func TestFloodOfTheWebPortIsRefusedInMemoryAsOverASocket(t *testing.T) {
	const mailbox, flood, size = 8, 64, 512 << 10
	for name, hasPipes := range map[string]bool{"pipe": true, "socket": false} {
		t.Run(name, func(t *testing.T) {
			s := turnstile{make(chan struct{}, flood), make(chan struct{})}
			class := actor.Define("Turnstile",
				func(context.Context, *actor.State) (turnstile, error) { return s, nil },
				actor.MailboxLimit(mailbox))
			cfg := node.Config{Authorize: func(_ context.Context, a actor.Access) error {
				if a.Caller != (actor.Principal{}) || a.Object.Key == "private" {
					return actor.ErrForbidden
				}
				return nil
			}}
			n := &meteredNode{hasPipes: hasPipes}
			url := runBeside(t, n, cfg, class) + "/v1/objects/Turnstile/"

			statuses := make(chan int, flood)
			post := func(key string) {
				r, err := http.Post(url+key+"/Pass", "application/json",
					strings.NewReader(`"`+strings.Repeat("x", size)+`"`))
				if err != nil {
					t.Error(err)
					statuses <- 0
					return
				}
				defer r.Body.Close()
				io.Copy(io.Discard, r.Body)
				statuses <- r.StatusCode
			}
			expect := func(count, want int) {
				t.Helper()
				for range count {
					if got := <-statuses; got != want {
						t.Errorf("got the status %d, want %d", got, want)
					}
				}
			}

			go post("private")
			expect(1, http.StatusForbidden)
			go post("a")
			<-s.entered
			for range flood {
				go post("a")
			}
			expect(flood-mailbox, http.StatusTooManyRequests)
			close(s.open)
			expect(1+mailbox, http.StatusOK)

			if read := n.read.Load(); hasPipes && read < (1+mailbox)*size {
				t.Errorf("only %d bytes of the replies came through pipes", read)
			}
		})
	}
}
