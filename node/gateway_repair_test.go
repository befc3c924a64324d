package node

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// A gateway may name any caller, or none. So only the role of its connection can refuse it.
func TestOnlyOperatorsListAndRepairRuns(t *testing.T) {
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
	cfg.TLS = issue(tcp.RoleNode)
	n := launch(t, cfg, flow.Define("Trip", 1,
		func(*flow.Flow, int) error { return nil }, actor.Internal("Cancel")))
	waitServing(t, n)
	dial := func(role string) *client.Client {
		cl, err := client.Dial(t.Context(), []string{n.Addr()}, &client.Options{TLS: issue(role)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { cl.Close() })
		return cl
	}
	calls := []ops.CallRequest{{Method: runs.RepairMethod, Argument: []byte(`{"action":"wake"}`)},
		{Method: "Wake"}, {Method: "Replied", Argument: []byte(`{}`)}}
	claims := map[string]context.Context{
		"nobody":      t.Context(),
		"the console": actor.WithCaller(t.Context(), actor.Principal{Role: "admin"}),
		"an admin":    actor.WithCaller(t.Context(), actor.Principal{Role: "admin", Name: "ann"}),
	}
	for _, role := range []string{tcp.RoleGateway, tcp.RoleClient} {
		cl := dial(role)
		for claim, ctx := range claims {
			_, err := ops.FindRuns(ctx, cl, ops.RunsRequest{Class: "Trip"})
			if !errors.Is(err, actor.ErrForbidden) {
				t.Errorf("a %s lists runs as %s: got %v", role, claim, err)
			}
			for _, q := range calls {
				_, err := cl.CallJSON(ctx, "Trip", "a", q.Method, q.Argument)
				if !errors.Is(err, actor.ErrForbidden) && !errors.Is(err, actor.ErrUnknownMethod) {
					t.Errorf("a %s calls %s as %s: got %v", role, q.Method, claim, err)
				}
				if a := askNodeToCall(ctx, t, cl, q); a.Outcome != "did-not-run" {
					t.Errorf("a %s asks for %s as %s: got %+v", role, q.Method, claim, a)
				}
			}
		}
	}
	for _, role := range []string{tcp.RoleAdmin, tcp.RoleNode} {
		_, err := dial(role).CallJSON(t.Context(), "Trip", "a", calls[0].Method, calls[0].Argument)
		if err != nil {
			t.Errorf("the role %s cannot repair: %v", role, err)
		}
	}
	_, err := ops.FindRuns(t.Context(), dial(tcp.RoleReader), ops.RunsRequest{Class: "Trip"})
	if err != nil {
		t.Errorf("a reader cannot list runs: %v", err)
	}
	// A program's own code in a gateway still reaches what the program has made internal.
	gateway := dial(tcp.RoleGateway)
	if err := gateway.Object("Trip", "b").Call(t.Context(), "Cancel", nil, nil); err != nil {
		t.Error(err)
	}
	if a := askNodeToCall(t.Context(), t, gateway, ops.CallRequest{Method: "Status"}); a.Error != "" {
		t.Errorf("a gateway asks for Status: got %+v", a)
	}
}

// askNodeToCall sends the request "call", for which the node calls Trip/a with its own client.
func askNodeToCall(ctx context.Context, t *testing.T, cl *client.Client,
	q ops.CallRequest) (a ops.CallAnswer) {
	t.Helper()
	q.Object = "Trip/a"
	body, err := json.Marshal(q)
	if err == nil {
		body, err = cl.Request(ctx, "", "call", body)
	}
	if transport.CodeOf(err) == transport.CodeForbidden {
		return ops.CallAnswer{Outcome: "did-not-run"}
	}
	if err == nil {
		err = json.Unmarshal(body, &a)
	}
	if err != nil {
		t.Fatal(err)
	}
	return a
}
