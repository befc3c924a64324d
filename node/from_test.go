package node

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// The cluster refuses an admin who names a user, but a session of that admin serves its own users.
func TestSessionServesUsersWithAnAdminsCertificate(t *testing.T) {
	authority := t.TempDir()
	if err := secure.NewAuthority(authority, "shop", time.Hour); err != nil {
		t.Fatal(err)
	}
	admin := t.TempDir()
	id := secure.Identity{Principal: tcp.Principal{Role: tcp.RoleAdmin, Name: "one"}}
	if err := secure.Issue(authority, admin, id, time.Hour); err != nil {
		t.Fatal(err)
	}
	cfg := quietConfig(t, t.TempDir())
	cfg.TLS = authority
	cluster := launch(t, cfg)
	waitServing(t, cluster)
	ann := actor.WithCaller(t.Context(), actor.Principal{Role: "user", Name: "ann"})

	cl, err := client.Dial(t.Context(), []string{cluster.Addr()}, &client.Options{TLS: admin})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for _, ctx := range []context.Context{ann, actor.WithCaller(ann, actor.Principal{})} {
		err := cl.Object("Counter", "a").Call(ctx, "Get", nil, nil)
		if !errors.Is(err, actor.ErrForbidden) {
			t.Errorf("an admin acts for %+v: %v", actor.Caller(ctx), err)
		}
	}

	cfg = quietConfig(t, t.TempDir())
	cfg.wired().From = &overlay.Config{Servers: []string{cluster.Addr()}, TLS: admin,
		Live: []string{"Counter"}}
	session := launch(t, cfg)
	waitServing(t, session)
	if err := session.Client().Object("Counter", "a").Call(ann, "Increment", 1, nil); err != nil {
		t.Errorf("a live object: %v", err)
	}
	if err := session.Client().Object("Map", "a").Call(ann, "Get", []string{}, nil); err != nil {
		t.Errorf("a copied object: %v", err)
	}
}
