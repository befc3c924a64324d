package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/transport/client"
)

// witness passes a call on along its argument, and says who called the last object.
type witness struct{ s *actor.State }

func (w *witness) Ask(ctx context.Context, through []string) (string, error) {
	if len(through) == 0 {
		p := actor.Caller(ctx)
		return p.Role + "/" + p.Name, nil
	}
	return actor.Call[string](ctx, w.s.Object("Witness", through[0]), "Ask", through[1:])
}

// TestCaller checks that the caller of a chain of calls is known to its last object, to the
// records of events and to Authorize, on whichever node each object is.
func TestCaller(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var asked []actor.Access
	witnesses := actor.Define("Witness",
		func(_ context.Context, s *actor.State) (*witness, error) { return &witness{s}, nil })
	nodes := trio(t, func(_ int, c *Config) {
		c.Authorize = func(ctx context.Context, a actor.Access) error {
			mu.Lock()
			defer mu.Unlock()
			asked = append(asked, a)
			switch {
			case a.Caller != actor.Caller(ctx):
				return fmt.Errorf("the context names %v", actor.Caller(ctx))
			case a.Object.Key == "panic":
				panic("ouch")
			case a.Object.Key == "secret" && a.Caller.Name != "root":
				return errors.New("not for you")
			}
			return nil
		}
	}, witnesses)
	waitServing(t, nodes...)
	c, err := client.Dial(t.Context(), []string{nodes[0].Addr()}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	anna := actor.WithCaller(t.Context(), actor.Principal{Role: "user", Name: "anna"})
	path := strings.Split("abcdefgh", "")
	if got, err := actor.Call[string](anna, c.Object("Witness", "first"), "Ask",
		path); err != nil ||
		got != "user/anna" {
		t.Errorf("after %d objects the caller is %q, %v", len(path), got, err)
	}
	if got, err := actor.Call[string](t.Context(), c.Object("Witness", "a"), "Ask",
		[]string{}); err != nil ||
		got != "/" {
		t.Errorf("without a caller: %q, %v", got, err)
	}
	want := actor.Access{Caller: actor.Principal{Role: "user", Name: "anna"},
		Via:    actor.ID{Class: "Witness", Key: "g"},
		Object: actor.ID{Class: "Witness", Key: "h"}, Action: actor.ActionCall, Method: "Ask"}
	mu.Lock()
	if !slices.Contains(asked, want) {
		t.Errorf("Authorize was asked %+v, want also %+v", asked, want)
	}
	mu.Unlock()

	for _, refusal := range []struct {
		ctx  context.Context
		path []string
		key  string
		want error
		ran  actor.Outcome
	}{
		{anna, nil, "secret", actor.ErrForbidden, actor.DidNotRun},
		{anna, []string{"secret"}, "a", actor.ErrForbidden, actor.Ran},
		{t.Context(), nil, "secret", actor.ErrUnauthenticated, actor.DidNotRun},
		{anna, nil, "panic", actor.ErrInternal, actor.DidNotRun},
	} {
		err := c.Object("Witness", refusal.key).Call(refusal.ctx, "Ask", refusal.path, nil)
		e, _ := errors.AsType[*actor.Error](err)
		if !errors.Is(err, refusal.want) || e.Outcome != refusal.ran {
			t.Errorf("%s %v: %v (%v)", refusal.key, refusal.path, err, e)
		}
	}
	for _, q := range []struct{ name, request string }{
		{"inspect", `{"object":"Witness/secret"}`},
		{"storage", `{"object":"Witness/secret"}`},
		{"pages", `{"object":"Witness/secret"}`},
		{"tables", `{"object":"Witness/secret"}`},
		{"sql", `{"object":"Witness/secret","query":"SELECT 1"}`},
		{"delete", `{"object":"Witness/secret"}`},
		{"resume", `{"scope":"Witness/secret"}`},
		{"drop", `{"object":"Witness/secret","message":"0-1-1"}`},
		{"failed-alarm-run", `{"object":"Witness/secret"}`},
		{"failed-alarm-drop", `{"object":"Witness/secret"}`},
		{"rewind", `{"object":"Witness/secret","at":"1s"}`},
		{"rewind", `{"object":"Witness/secret","at":"1s","as":"a"}`},
		{"rewind", `{"object":"Witness/a","at":"1s","as":"secret"}`},
		{"import", `{"object":"Witness/secret","storage":[]}`},
		{"export", fmt.Sprintf(`{"shard":%d,"class":"Witness","key":"secret"}`,
			nodes[0].known.Ring().ShardOf("Witness", "secret"))},
		{"tail", `{"reader":"r","filter":{"objects":["Witness/secret"]}}`},
	} {
		for _, n := range nodes {
			if _, err := c.Request(anna, n.Addr(), q.name, []byte(q.request)); err == nil ||
				!strings.Contains(err.Error(), "not for you") {
				t.Errorf("%s: %v", q.name, err)
			}
		}
	}
	var found bool
	for _, n := range nodes {
		a, err := n.host.Tail().Read(t.Context(), &tail.Question{Reader: "r", Since: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range a.Records {
			found = found || r.Key == "secret" && r.Outcome == "refused" && r.Caller == "anna"
		}
	}
	if !found {
		t.Error("no record of a refusal names its caller")
	}
}
