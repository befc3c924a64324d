package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// booth sells tickets, and lets everybody watch.
type booth struct {
	s    *actor.State
	runs int
}

func booths(opts ...actor.ClassOption) actor.Class {
	return actor.Define("Booth",
		func(_ context.Context, s *actor.State) (*booth, error) { return &booth{s: s}, nil },
		opts...)
}

// Buy returns the caller's name and the number of the ticket.
func (b *booth) Buy(ctx context.Context) (string, error) {
	n, _, err := actor.Get[int](ctx, b.s.Storage(), "sold")
	if err != nil {
		return "", err
	}
	return fmt.Sprint(actor.Caller(ctx).Name, " ", n+1), b.s.Storage().Put(ctx, "sold", n+1)
}

// Forward buys at the booth "x".
func (b *booth) Forward(ctx context.Context, key string) (string, error) {
	return actor.Call[string](ctx, b.s.Object("Booth", "x"), "Buy", nil, actor.Idempotent(key))
}

// Do has one kind of effect, and returns how often it has run.
func (b *booth) Do(ctx context.Context, effect string) (_ string, err error) {
	b.runs++
	padding := 0
	switch effect {
	case "await":
		err = b.s.Await(ctx, func(context.Context) error { return nil })
	case "task":
		b.s.WaitUntil(func(context.Context) error { return nil })
	case "alarm":
		err = b.s.Storage().SetAlarm(ctx, time.Now().Add(time.Hour))
	case "delete":
		err = b.s.Storage().DeleteAll(ctx)
	case "send", "send and sync":
		all, e := b.s.Sockets(ctx, "")
		err = errors.Join(e, all[0].Send(ctx, actor.Message{Text: "hi"}))
		if effect != "send" {
			err = errors.Join(err, b.s.Storage().Sync(ctx))
		}
	case "most keys":
		for i := 0; i < actor.MaxBatchKeys && err == nil; i++ {
			err = b.s.Storage().Put(ctx, fmt.Sprint(i), make([]byte, 800))
		}
		padding = 200 << 10
	}
	return fmt.Sprint(b.runs) + strings.Repeat(" ", padding), err
}

func (b *booth) Alarm(context.Context, actor.AlarmInfo) error                      { return nil }
func (b *booth) Accept(context.Context, *actor.Socket, *actor.SocketRequest) error { return nil }
func (b *booth) Message(context.Context, *actor.Socket, actor.Message) error       { return nil }
func (b *booth) Closed(context.Context, *actor.Socket, actor.CloseReason) error    { return nil }

func asUser(t *testing.T, name string) context.Context {
	if name == "" { // an anonymous user of a gateway
		return actor.WithCaller(t.Context(), actor.Principal{})
	}
	return actor.WithCaller(t.Context(), actor.Principal{Role: "user", Name: name})
}

// gives checks a call's result, or a part of its error.
func gives(t *testing.T, ctx context.Context, o actor.Ref, method string, arg any, key,
	want string) {
	t.Helper()
	var opts []actor.CallOption
	if key != "" {
		opts = append(opts, actor.Idempotent(key))
	}
	got, err := actor.Call[string](ctx, o, method, arg, opts...)
	if text, fails := strings.CutPrefix(want, "error: "); fails {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%s(%v) with the key %q: %.20q, %v; want %s", method, arg, key, got, err, want)
		}
	} else if strings.TrimSpace(got) != want || err != nil {
		t.Errorf("%s(%v) with the key %q: %.20q, %v; want %q", method, arg, key, got, err, want)
	}
}

func TestKeyBelongsToItsUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, booths())
		x, y := c.Client().Object("Booth", "x"), c.Client().Object("Booth", "y")
		gives(t, asUser(t, "ann"), x, "Buy", nil, "k", "ann 1")
		c.Kill(c.Owner("Booth", "x"))
		gives(t, asUser(t, "ann"), x, "Buy", nil, "k", "ann 1")
		for _, other := range []string{"ben", ""} {
			// With another method, too: the usual text would name Ann's.
			for method, arg := range map[string]any{"Buy": nil, "Do": "read"} {
				err := x.Call(asUser(t, other), method, arg, nil, actor.Idempotent("k"))
				e, ok := errors.AsType[*actor.Error](err)
				if !ok || !e.Conflict || e.Outcome != actor.DidNotRun ||
					strings.Contains(e.Message, "ann") || strings.Contains(e.Message, "Buy") {
					t.Errorf("%s by %q with Ann's key: %v", method, other, err)
				}
			}
		}
		gives(t, asUser(t, "ann"), x, "Buy", nil, "k", "ann 1")

		// A program and an object may retry for another.
		gives(t, t.Context(), x, "Buy", nil, "k", "ann 1")
		gives(t, asUser(t, "ben"), y, "Forward", "k", "", "ann 1")
		gives(t, t.Context(), x, "Buy", nil, "of a program", "2")
		gives(t, asUser(t, "ben"), x, "Buy", nil, "of a program", "2")

		// What an object has done for a user is that user's.
		gives(t, asUser(t, "ann"), y, "Forward", "via", "", "ann 3")
		gives(t, asUser(t, "ben"), x, "Buy", nil, "via", "error: another user")
	})
}

const scriptKey = "ringfence.auto:"

func TestAutomaticKeysPushOutOnlyTheirOwnKind(t *testing.T) {
	x := actortest.New[*booth](t, booths(), "x")
	ctx := t.Context()
	gives(t, ctx, x, "Buy", nil, "chosen", "1")
	gives(t, ctx, x, "Buy", nil, scriptKey+"first", "2")
	for range actor.IdempotentKeys + 1 {
		s, err := x.Connect(ctx, nil)
		if err == nil {
			err = s.Close(ctx, 1001, "")
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	gives(t, ctx, x, "Buy", nil, scriptKey+"first", "2")
	for i := range actor.IdempotentKeys {
		if i%400 == 0 {
			x.Evict()
		}
		gives(t, ctx, x, "Buy", nil, fmt.Sprint(scriptKey, i), fmt.Sprint(i+3))
		if t.Failed() {
			return
		}
	}
	gives(t, ctx, x, "Buy", nil, "chosen", "1")
	gives(t, ctx, x, "Buy", nil, scriptKey+"0", "3")
	gives(t, ctx, x, "Buy", nil, scriptKey+"first", "2") // by its hash
}

func TestScriptKeyIsStoredOnlyAfterAnEffect(t *testing.T) {
	for effect, again := range map[string]string{"read": "2", "await": "1", "task": "1",
		"alarm": "1", "delete": "1", "send": "1", "send and sync": "1",
		"most keys": "error: not stored"} {
		x := actortest.New[*booth](t, booths(), "x")
		if _, err := x.Connect(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		gives(t, t.Context(), x, "Do", effect, scriptKey+"k", "1")
		gives(t, t.Context(), x, "Do", effect, scriptKey+"k", again)
	}
}

func TestAutomaticKeysKeepNoObjectListed(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, booths())
		ctx := t.Context()
		for name, key := range map[string]string{"script": scriptKey + "k",
			"watched": "socket.close k",
			"chosen":  "k"} {
			o := c.Client().Object("Booth", name)
			gives(t, ctx, o, "Buy", nil, key+"1", "1")
			gives(t, ctx, o, "Do", "delete", key+"2", "1")
			gives(t, ctx, o, "Do", "delete", key+"2", "1")
		}
		gives(t, ctx, c.Client().Object("Booth", "full"), "Do", "most keys", scriptKey+"k", "1")
		gives(t, ctx, c.Client().Object("Booth", "full"), "Do", "delete", "", "2")
		list, err := operator(c).Objects(ctx, ops.ObjectsRequest{Class: "Booth"})
		if err != nil || len(list.Objects) != 1 || !strings.Contains(fmt.Sprint(list), "chosen") {
			t.Errorf("listed: %+v, %v", list, err)
		}
		if lines := exportAll(t, operator(c), ops.ExportOptions{}); len(lines) != 1 {
			t.Errorf("the export has %d lines, want that of the chosen keys", len(lines))
		}
	})
}

func TestInternalMethods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, booths(actor.Internal("Buy")))
		x, y := c.Client().Object("Booth", "x"), c.Client().Object("Booth", "y")
		gives(t, t.Context(), x, "Buy", nil, "", "1")
		owner := c.Owner("Booth", "x")
		for _, user := range []string{"ann", ""} {
			for _, method := range []string{"Buy", "Absent"} {
				err := x.Call(asUser(t, user), method, nil, nil)
				if !errors.Is(err, actor.ErrUnknownMethod) ||
					!strings.Contains(err.Error(), "has Do, Forward") {
					t.Errorf("%s by %q: %v", method, user, err)
				}
			}
		}
		if now := c.Owner("Booth", "x"); now != owner {
			t.Errorf("a refused call has moved the shard from %v to %v", owner, now)
		}
		gives(t, asUser(t, "ann"), y, "Forward", "k", "", "ann 2")
	})

	x := actortest.New[*booth](t, booths(actor.Internal()), "x")
	gives(t, asUser(t, "ann"), x, "Do", "read", "", "error: no class")
	gives(t, t.Context(), x, "Do", "read", "", "1")
	if _, err := x.Connect(t.Context(), nil); err == nil {
		t.Error("an internal class has accepted a socket")
	}
	if err := booths(actor.Internal("buy")).Err(); err == nil {
		t.Error("a misspelt name is accepted")
	}
}
