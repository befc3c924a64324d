package clustertest

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// authenticate gives every visitor the role "user", also one who has not logged in.
func authenticate(r *http.Request) (actor.Principal, error) {
	return actor.Principal{Role: "user", Name: loggedIn(r)}, nil // a guest has no name
}

func authorize(_ context.Context, a actor.Access) error {
	switch {
	case !a.Via.IsZero(): // your own code: an object, also in its alarm
		return nil
	case a.Caller == actor.Principal{}: // a command or a Go program, without certificates
		return nil
	case a.Caller.Role == "admin" || a.Caller.Role == "reader" || a.Caller.Role == "client" ||
		a.Caller.Role == "deployer":
		return nil // the same with a certificate, or the console
	case a.Object.Class == "Cart" && a.Object.Key == a.Caller.Name: // calls and sockets
		return nil
	}
	return errors.New("this belongs to somebody else")
}

func loggedIn(r *http.Request) string { return r.Header.Get("X-User") }

// cart counts in Counter/paid, at once or by its alarm.
type cart struct{ s *actor.State }

func newCart(_ context.Context, s *actor.State) (*cart, error) { return &cart{s}, nil }

func (c *cart) Pay(ctx context.Context) error {
	return c.s.Object("Counter", "paid").Call(ctx, "Increment", 1, nil)
}

func (c *cart) Later(ctx context.Context) error {
	return c.s.Storage().SetAlarm(ctx, time.Now())
}

func (c *cart) Alarm(ctx context.Context, _ actor.AlarmInfo) error { return c.Pay(ctx) }
func (c *cart) Refund(context.Context) error                       { return nil }

// withApp runs an application on one node. post calls at a web port with the flags, and returns the
// status.
func withApp(t *testing.T, p cmd.App, flags nodecmd.WebFlags,
	test func(server string, post func(user, path string) int)) {
	classes, _ := p.Hosted()
	a := &shell.App{Program: shell.Program(p), Classes: classes}
	log := slog.New(slog.DiscardHandler)
	cfg := node.Config{Data: t.TempDir(), Listen: "127.0.0.1:0", Shards: 2, Logger: log,
		Authorize: p.Authorize, Timing: "slow"}
	err := node.With(t.Context(), cfg, a.Classes, func(ctx context.Context,
		c *client.Client) error {
		self, err := ops.New(c, []string{""}, time.Minute).Self(ctx)
		if err != nil {
			return err
		}
		h, err := nodecmd.NewWebPort(a, flags, log).Handler(c)
		if err != nil {
			return err
		}
		test(self.Addr, func(user, path string) int {
			if path[0] != '/' {
				path = "/v1/objects/" + path
			}
			r, w := httptest.NewRequest("POST", path, nil), httptest.NewRecorder()
			r.Header.Set("X-User", user)
			r.Header.Set("Idempotency-Key", path)
			h.ServeHTTP(w, r)
			return w.Code
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestAuthorizeOfTheManual(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	source, _ := os.ReadFile("authorize_test.go")
	_, code, _ := strings.Cut(page(t, "docs/security.md"), "```go\n// authenticate")
	code, _, _ = strings.Cut(code, "```")
	if code == "" || !strings.Contains(string(source), code) {
		t.Fatalf("the manual has other code than this test:\n%s", code)
	}
	p := cmd.App{Authenticate: authenticate, Authorize: authorize,
		Classes: []actor.Class{actor.Define("Cart", newCart, actor.Internal("Refund"))}}
	withApp(t, p, nodecmd.WebFlags{}, func(server string, post func(user, path string) int) {
		for _, c := range []struct {
			user, path string
			want       int
		}{
			{"ann", "Cart/ann/Pay", 204}, {"ann", "Cart/ann/Later", 204}, {"ben", "Cart/ann/Pay",
				403},
			{"", "Cart/ann/Pay", 403}, {"ann", "Counter/ann/Get", 404},
			{"ann", "Cart/ann/Refund", 404}, {"ann", "BenchCounter/ann/Get", 404},
		} {
			if got := post(c.user, c.path); got != c.want {
				t.Errorf("%+v: %d", c, got)
			}
		}
		cmdtest.Eventually(t, "the call and the alarm have counted", func() bool {
			return cmdtest.Run(t, "call", "Counter/paid", "Get", "--server", server).Stdout == "2\n"
		})
		cmdtest.Run(t, "call", "Cart/ann", "Pay", "--as", "ben", "--server", server).
			Want(t, 1, "somebody else")
		for _, command := range []string{"call Cart/ann Refund", "objects Cart", "export",
			"inspect Cart/ann", "delete Cart/ann --yes"} {
			if o := cmdtest.Run(t, append(strings.Fields(command), "--server",
				server)...); o.Code != 0 {
				t.Errorf("%+v", o)
			}
		}
	})
}

func TestWhichClassesTheWebPortServes(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	classes := []actor.Class{actor.Define("Cart", newCart)}
	byName := func(r *http.Request) (actor.Principal, error) {
		if loggedIn(r) == "" {
			return actor.Principal{}, errors.New("log in")
		}
		return authenticate(r)
	}
	for _, c := range []struct {
		app          cmd.App
		flags        nodecmd.WebFlags
		stock, bench int
	}{
		{cmd.App{Classes: classes, Authenticate: byName}, nodecmd.WebFlags{Open: true, Bench: true},
			404, 200},
		{cmd.App{Classes: append(stock.Classes(), classes...), Authenticate: byName},
			nodecmd.WebFlags{Open: true}, 200, 404},
		{cmd.App{Classes: classes, Authenticate: byName, NoStock: true},
			nodecmd.WebFlags{Open: true},
			404,
			404},
	} {
		withApp(t, c.app, c.flags, func(_ string, post func(user, path string) int) {
			if s, b := post("", "Counter/x/Get"), post("", "BenchCounter/x/Get"); s != c.stock ||
				b != c.bench {
				t.Errorf("%+v: Counter %d, BenchCounter %d", c, s, b)
			}
			// A visitor of an open port is a user too, and no program that may retry for Ann.
			if ann, guest := post("ann", "Cart/x/Refund"), post("", "Cart/x/Refund"); ann != 204 ||
				guest != 409 {
				t.Errorf("one key: %d for Ann, %d for a guest", ann, guest)
			}
		})
	}
}

func TestPagesCallForTheirVisitor(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	p := cmd.App{Classes: []actor.Class{actor.Define("Cart", newCart, actor.Internal("Refund"))},
		Web: func(c *client.Client) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				err := c.Object("Cart", "x").Call(r.Context(), r.URL.Path[1:], nil, nil)
				if errors.Is(err, actor.ErrUnknownMethod) {
					http.NotFound(w, r)
				}
			})
		}}
	withApp(t, p, nodecmd.WebFlags{}, func(_ string, post func(user, path string) int) {
		if pay, refund := post("", "/Pay"), post("", "/Refund"); pay != 200 || refund != 404 {
			t.Errorf("Pay: %d, Refund: %d", pay, refund)
		}
	})
}
