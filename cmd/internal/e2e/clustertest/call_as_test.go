package clustertest

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// Mirror tells callers who they are.
type Mirror struct{}

func (*Mirror) Who(ctx context.Context) (string, error) {
	return actor.Caller(ctx).Role + ":" + actor.Caller(ctx).Name, nil
}

// Polish is internal.
func (*Mirror) Polish(context.Context) error { return nil }

// startMirrors runs a node whose Authorize refuses eve. It counts the calls that reach Authorize.
func startMirrors(t *testing.T, tls string) (at local.Addrs, calls *atomic.Int64) {
	t.Helper()
	addrs, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	at, calls = addrs[0], new(atomic.Int64)
	n, err := node.New(node.Config{Data: t.TempDir(), Listen: at.Listen, Gossip: at.Gossip,
		HTTP: at.HTTP, Shards: 1, TLS: tls, Logger: slog.New(slog.DiscardHandler),
		Authorize: func(_ context.Context, a actor.Access) error {
			calls.Add(1)
			if a.Caller == (actor.Principal{Role: "user", Name: "eve"}) {
				return errors.New("eve may not")
			}
			return nil
		}}, actor.Define("Mirror",
		func(context.Context, *actor.State) (*Mirror, error) { return &Mirror{}, nil },
		actor.Internal("Polish")))
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- n.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	select {
	case <-n.Serving():
	case <-time.After(time.Minute):
		t.Fatal("the node does not serve")
	}
	return at, calls
}

func askMirror(t *testing.T, at local.Addrs, flags ...string) cmdtest.Outcome {
	t.Helper()
	return cmdtest.Run(t, append([]string{"call", "Mirror/a", "Who", "--server", at.Listen},
		flags...)...)
}

func wantSeenAs(t *testing.T, o cmdtest.Outcome, want string) {
	t.Helper()
	var got string
	o.Decode(t, &got)
	if got != want {
		t.Errorf("%s: the method sees %q, want %q", o.Line, got, want)
	}
}

func wantAdminCall(t *testing.T, at local.Addrs, name, as string, status int, text string) {
	t.Helper()
	got, body := post(t, "http://"+at.HTTP+"/v1/admin/"+name,
		`{"object":"Mirror/a","method":"Who"`+as+`}`)
	if got != status || !strings.Contains(body, text) {
		t.Errorf("%s%s: %d %s, want %d and %s", name, as, got, body, status, text)
	}
}

func TestOperatorsActAsAUser(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	at, _ := startMirrors(t, "")
	wantSeenAs(t, askMirror(t, at), ":")
	wantSeenAs(t, askMirror(t, at, "--as", "a/n:n ü"), ":a/n:n ü")
	wantSeenAs(t, askMirror(t, at, "--as", "ann", "--as-role", "user"), "user:ann")
	wantSeenAs(t, askMirror(t, at, "--as-role", "guest"), "guest:")
	askMirror(t, at, "--as", "eve", "--as-role", "user").Want(t, shell.ExitError, "eve may not")
	askMirror(t, at, "--as", "", "--as-role", "user").Want(t, shell.ExitUsage, "--as")
	askMirror(t, at, "--as", strings.Repeat("n", 257)).Want(t, shell.ExitError, "256 bytes")
	polish := []string{"call", "Mirror/a", "Polish", "--server", at.Listen}
	cmdtest.Run(t, polish...).Want(t, 0)
	cmdtest.Run(t, append(polish, "--as", "ann")...).Want(t, shell.ExitError, "Polish")

	wantAdminCall(t, at, "call", "", 200, `"admin:"`)
	wantAdminCall(t, at, "call-as", `,"as":{"name":"ann","role":"user"}`, 200, `"user:ann"`)
	wantAdminCall(t, at, "call-as", `,"as":{"name":"ann"}`, 200, `":ann"`)
	wantAdminCall(t, at, "call-as", `,"as":{"name":"eve","role":"user"}`, 200, "eve may not")
	wantAdminCall(t, at, "call-as", "", 400, "names no user")
	wantAdminCall(t, at, "call-as", `,"as":{"user":"ann"}`, 400, "names no user")
	wantAdminCall(t, at, "call", `,"as":{"name":"ann"}`, 400, "call-as")
}

func TestOnlyGatewaysAndNodesNameUsersUnderTLS(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	certs := newCertificates(t, "shop")
	at, calls := startMirrors(t, certs.issue("node", "n"))
	for _, role := range []string{"admin", "client", "reader"} {
		askMirror(t, at, "--as", "ann", "--tls", certs.issue(role, "ben")).
			Want(t, shell.ExitError, "role "+role, "gateway")
	}
	cmdtest.Run(t, "gateway", "--server", at.Listen, "--web", "127.0.0.1:0", "--tls",
		certs.issue("client", "ben")).Want(t, shell.ExitError, "role client", "cert issue gateway")
	wantAdminCall(t, at, "call-as", `,"as":{"name":"ann"}`, 403, "gateway")
	if n := calls.Load(); n != 0 {
		t.Errorf("%d refused calls reached the object's owner", n)
	}
	for _, role := range []string{"gateway", "node"} {
		wantSeenAs(t, askMirror(t, at, "--as", "ann", "--as-role", "user", "--tls",
			certs.issue(role, "ben")), "user:ann")
	}
}
