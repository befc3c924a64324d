package node

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

type dossier struct{ s *actor.State }

// File puts the object into an index, and counts the entries.
func (d *dossier) File(ctx context.Context) (int, error) {
	if err := d.s.Storage().SetIndex(ctx, "all", d.s.ID().Key, nil); err != nil {
		return 0, err
	}
	found, err := d.s.Find(ctx, actor.Query{Class: "Dossier", Index: "all"})
	return len(found), err
}

// TestWhoMayFind asks for an internal class with each role, on a node that has no clock lease.
func TestWhoMayFind(t *testing.T) {
	t.Parallel()
	authority := t.TempDir()
	if err := secure.NewAuthority(authority, "shop", time.Hour); err != nil {
		t.Fatal(err)
	}
	issue := func(role string) string {
		out := t.TempDir()
		id := secure.Identity{Principal: tcp.Principal{Role: role, Name: "one"}}
		if err := secure.Issue(authority, out, id, time.Hour); err != nil {
			t.Fatal(err)
		}
		return out
	}
	cfg := quietConfig(t, t.TempDir())
	cfg.TLS, cfg.Lease = issue(tcp.RoleNode), LeaseQuorum
	cfg.Authorize = func(_ context.Context, a actor.Access) error {
		if a.Action == actor.ActionFind && a.Caller.Name == "eve" {
			return errors.New("not for you")
		}
		return nil
	}
	n := launch(t, cfg, actor.Define("Dossier",
		func(_ context.Context, s *actor.State) (*dossier, error) { return &dossier{s}, nil },
		actor.Internal()))
	waitServing(t, n)
	if got, err := actor.Call[int](t.Context(), n.Client().Object("Dossier", "a"), "File",
		nil); got != 1 || err != nil {
		t.Fatalf("an object finds %d, %v", got, err)
	}
	for _, c := range []struct {
		role string
		user *actor.Principal
		want error
	}{
		{tcp.RoleAdmin, nil, nil},
		{tcp.RoleReader, nil, nil},
		{tcp.RoleClient, nil, actor.ErrForbidden},
		{tcp.RoleAdmin, &actor.Principal{Role: "user", Name: "ann"}, actor.ErrForbidden},
		{tcp.RoleReader, &actor.Principal{}, actor.ErrForbidden},
		{tcp.RoleGateway, &actor.Principal{}, actor.ErrUnknownClass},
		{tcp.RoleGateway, &actor.Principal{Role: "admin", Name: "ann"}, actor.ErrUnknownClass},
		{tcp.RoleGateway, &actor.Principal{Name: "eve"}, actor.ErrForbidden},
	} {
		cl, err := client.Dial(t.Context(), []string{n.Addr()}, &client.Options{TLS: issue(c.role)})
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		ctx := t.Context()
		if c.user != nil {
			ctx = actor.WithCaller(ctx, *c.user)
		}
		found, err := cl.Find(ctx, actor.Query{Class: "Dossier", Index: "all"})
		if !errors.Is(err, c.want) || (len(found) == 1) != (c.want == nil) {
			t.Errorf("%s for %v: got %v, %v; want %v", c.role, c.user, found, err, c.want)
		}
	}
}
