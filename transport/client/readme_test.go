package client_test

// The code of README.md. TestPageCode in node/internal/tree keeps the two equal.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
)

// servers has --listen addresses of nodes, such as "10.0.0.5:7420". certs is a directory with a
// certificate, such as "certs/client/shop", or "" for a cluster without TLS.
func countVisit(ctx context.Context, servers []string, certs string) (int64, error) {
	c, err := client.Dial(ctx, servers, &client.Options{TLS: certs})
	if err != nil {
		return 0, err
	}
	defer c.Close()
	return actor.Call[int64](ctx, c.Object("Counter", "visits"), "Increment", 1)
}

func inOrder(ctx context.Context, c *client.Client) (int64, error) {
	counter := c.Object("Counter", "visits")
	first := actor.Start[int64](ctx, counter, "Increment", 1)
	second := actor.Start[int64](ctx, counter, "Increment", 10) // runs after the first
	if _, err := first.Wait(ctx); err != nil {
		return 0, err
	}
	return second.Wait(ctx)
}

func once(ctx context.Context, counter actor.Ref) (int64, error) {
	key := rand.Text() // one key for all attempts
	n, err := actor.Call[int64](ctx, counter, "Increment", 1, actor.Idempotent(key))
	if e, ok := errors.AsType[*actor.Error](err); ok && e.Outcome == actor.MayHaveRun {
		return 0, fmt.Errorf("outcome unknown; send it again with the key %s: %w", key, err)
	}
	return n, err
}

func forAnn(ctx context.Context, c *client.Client) (string, error) {
	ctx = actor.WithCaller(ctx, actor.Principal{Role: "user", Name: "ann"})
	return actor.Call[string](ctx, c.Object("Profile", "ann"), "Visitor", nil)
}

type profile struct{}

func (profile) Visitor(ctx context.Context) (string, error) { return actor.Caller(ctx).Name, nil }

func TestREADME(t *testing.T) {
	ctx, ca := t.Context(), t.TempDir()
	if err := secure.NewAuthority(ca, "shop", time.Hour); err != nil {
		t.Fatal(err)
	}
	issue := func(role string) string {
		var id secure.Identity
		id.Role, id.Name = role, "shop"
		dir := filepath.Join(ca, role)
		if err := secure.Issue(ca, dir, id, time.Hour); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	cfg := node.Config{Data: t.TempDir(), Listen: "127.0.0.1:0", Shards: 4, TLS: issue("node"),
		Logger: slog.New(slog.DiscardHandler)}
	addr, stop := runNode(cfg, stock.Counter(), actor.Define("Profile",
		func(context.Context, *actor.State) (profile, error) { return profile{}, nil }))
	defer stop()
	dial := func(role string) *client.Client {
		c, err := client.Dial(ctx, []string{addr}, &client.Options{TLS: issue(role)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
	got := fmt.Sprintln(countVisit(ctx, []string{addr}, issue("client")))
	c := dial("client")
	got += fmt.Sprintln(inOrder(ctx, c))
	got += fmt.Sprintln(once(ctx, c.Object("Counter", "visits")))
	got += fmt.Sprintln(forAnn(ctx, dial("gateway")))
	if _, err := forAnn(ctx, c); !errors.Is(err, actor.ErrForbidden) {
		t.Errorf("a client acts for a user: %v", err)
	}
	if want := "1 <nil>\n12 <nil>\n13 <nil>\nann <nil>\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
