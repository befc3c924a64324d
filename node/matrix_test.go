package node

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"text/tabwriter"
	"time"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// frames collects what a node sends beside its answers to requests.
type frames struct {
	mu   sync.Mutex
	text strings.Builder
}

func (f *frames) Closed(*tcp.Conn, error) {}
func (f *frames) Frame(_ *tcp.Conn, _ transport.Header, body []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.text.Write(body)
}

// TestEveryRequestHasARule: without a row, only members could send a request, and TestWhoMayDoWhat
// would not try it. Package control has the same test for its requests.
func TestEveryRequestHasARule(t *testing.T) {
	t.Parallel()
	n := launch(t, quietConfig(t, t.TempDir()))
	waitServing(t, n)
	handlers := n.collectHandlers()
	for name := range handlers {
		if _, ok := access.Requests[name]; !ok {
			t.Errorf("the request %q has no row in access.Requests", name)
		}
	}
	for name := range access.Requests {
		needsNone := name == "ping" || name == transport.RequestWithdraw
		if !needsNone && handlers[name] == nil && n.inbound.control.Load().Request(name) == nil {
			t.Errorf("access.Requests has a row for %q, which has no handler", name)
		}
	}
}

// TestWhoMayDoWhat sends every kind of frame and every named request to an encrypted node, with a
// certificate of each role, without one, with an expired one and with one of another cluster. The
// answers must be those of the tables in package access. With -v it prints them.
func TestWhoMayDoWhat(t *testing.T) {
	t.Parallel()
	quiet := slog.New(slog.DiscardHandler)
	shop, bank := t.TempDir(), t.TempDir()
	for dir, cluster := range map[string]string{shop: "shop", bank: "bank"} {
		if err := secure.NewAuthority(dir, cluster, time.Hour); err != nil {
			t.Fatal(err)
		}
	}
	issue := func(authority, role string, valid time.Duration) string {
		t.Helper()
		out := t.TempDir()
		id := secure.Identity{Principal: tcp.Principal{Role: role, Name: "one"}}
		if err := secure.Issue(authority, out, id, valid); err != nil {
			t.Fatal(err)
		}
		return out
	}
	open := func(dir string) *secure.Files {
		t.Helper()
		f, err := secure.Open(dir, quiet)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	cfg := quietConfig(t, t.TempDir())
	cfg.TLS = issue(shop, tcp.RoleNode, time.Hour)
	n := launch(t, cfg)
	waitServing(t, n)
	var expired *secure.Files
	dir, past := t.TempDir(), time.Now().Add(-10*time.Minute)
	synctest.Test(t, func(t *testing.T) { // Open refuses a certificate that has expired
		time.Sleep(time.Until(past))
		id := secure.Identity{Principal: tcp.Principal{Role: tcp.RoleAdmin, Name: "one"}}
		err := secure.Issue(shop, dir, id, time.Minute)
		if err == nil {
			expired, err = secure.Open(dir, quiet)
		}
		if err != nil {
			t.Fatal(err)
		}
	})

	dial := func(s tcp.Security, f *frames) (*tcp.Conn, error) {
		return tcp.Dial(t.Context(), n.Addr(), transport.Hello{Purpose: transport.PurposeCalls},
			tcp.DialOptions{Handler: f, Security: s})
	}
	for name, s := range map[string]tcp.Security{"no certificate": nil, "an expired one": expired,
		"one of another cluster": open(issue(bank, tcp.RoleAdmin, time.Hour))} {
		if c, err := dial(s, new(frames)); err == nil {
			c.Close()
			t.Errorf("with %s: connected", name)
		} else if transport.CodeOf(err) != transport.CodeUntrusted {
			t.Errorf("with %s: %v", name, err)
		}
	}

	table := map[string][]string{}
	for _, role := range secure.Roles {
		s := open(issue(shop, role, time.Hour))
		note := func(door string, allowed, want bool) {
			if allowed != want {
				t.Errorf("%s by %s: allowed %v, want %v", door, role, allowed, want)
			}
			table[door] = append(table[door], map[bool]string{true: "yes", false: "-"}[allowed])
		}
		for _, k := range slices.Sorted(maps.Keys(access.Frames)) {
			note(fmt.Sprint("frame ", k), sendFrame(t, s, k, dial), access.Frames[k].Allows(role))
		}
		c, err := dial(s, new(frames))
		if err != nil {
			t.Fatalf("%s: %v", role, err)
		}
		for _, name := range slices.Sorted(maps.Keys(access.Requests)) {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			resp, err := c.Roundtrip(ctx, transport.Request{Name: name})
			cancel()
			if err != nil {
				t.Fatalf("%s by %s: %v", name, role, err)
			}
			note("request "+name, resp.Code != transport.CodeForbidden,
				access.Request(name).Allows(role))
		}
		c.Close()
	}
	var out strings.Builder
	w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "\t%s\tnone, expired, another cluster\n", strings.Join(secure.Roles, "\t"))
	for _, door := range slices.Sorted(maps.Keys(table)) {
		fmt.Fprintf(w, "%s\t%s\t-\n", door, strings.Join(table[door], "\t"))
	}
	_ = w.Flush() // a Builder does not fail
	t.Logf("\n%s", &out)
}

// sendFrame reports whether a node accepts a kind of frame. It sends the frame without a body, and
// then a ping: when that is answered, or the node has closed the connection because of the empty
// body, a refusal has come.
func sendFrame(t *testing.T, s tcp.Security, k transport.Kind,
	dial func(tcp.Security, *frames) (*tcp.Conn, error)) bool {
	t.Helper()
	f := new(frames)
	c, err := dial(s, f)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	err = c.Send(t.Context(), transport.Header{Kind: k, ID: 1 << 40}, func(b []byte) []byte {
		return b
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	_, _ = c.Roundtrip(ctx, transport.Request{Name: "ping"})
	f.mu.Lock()
	defer f.mu.Unlock()
	return !strings.Contains(f.text.String(), "may not do that")
}
