package js_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/internal/kit"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// outage is a Go class whose method Try fails the first time.
type outage struct{ tries *atomic.Int32 }

func (o *outage) Try(_ context.Context, how string) error {
	if o.tries.Add(1) > 1 {
		return nil
	}
	return map[string]error{"lost": &actor.Error{Code: actor.CodeUnreachable, Retryable: true},
		"plain": errors.New("down"), "named": actor.Fail("Error", "no")}[how]
}

func defineOutage(tries *atomic.Int32) actor.Class {
	return actor.Define("Outage", func(context.Context, *actor.State) (*outage, error) {
		return &outage{tries}, nil
	})
}

const (
	lostCall    = `env.Outage.getByName("o").Try("lost")`
	relayedCall = `env.Pad.getByName("b").run('await ` + lostCall + `')`
)

// isRetried reports whether a flow's Call, which is a message, runs a body a second time.
func isRetried(t *testing.T, body string) bool {
	var tries atomic.Int32
	synctest.Test(t, func(t *testing.T) {
		w := jstest.New(t, scratchpad, defineOutage(&tries),
			flow.Define("Run", 1, func(f *flow.Flow, body string) error {
				return f.Call("call", actor.ID{Class: "Pad", Key: "a"}, "run", body, nil)
			}))
		got := w.Call("Run/r", "Start", "await "+body)
		w.Advance(10 * time.Second)
		if tries.Load() == 0 {
			t.Errorf("%s has not run: %s", body, got)
		}
	})
	return tries.Load() == 2
}

func TestOnlyExceptionsOfTheApplicationAreResults(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]bool{
		lostCall:    true,
		relayedCall: true,
		`ctx.blockConcurrencyWhile(() => ` + lostCall + `)`:        true,
		`env.Outage.getByName("o").Try("plain")`:                   true,
		`env.Outage.getByName("o").Try("named")`:                   false,
		lostCall + `.catch((e) => { throw new Error(e.message) })`: false,
		lostCall + `.catch((e) => { e.name = "Mine"; throw e })`:   false,
	} {
		if got := isRetried(t, body); got != want {
			t.Errorf("%s: retried is %t", body, got)
		}
	}
}

func TestErrorsOfTheSystemKeepTheirCode(t *testing.T) {
	var tries atomic.Int32
	withPad(t, func(p pad) {
		err := p.Ref("Pad/a").Call(p.t.Context(), "run", "await "+relayedCall, nil)
		if e, ok := errors.AsType[*actor.Error](err); !ok || e.Code != actor.CodeUnreachable ||
			e.Outcome != actor.Ran || !e.Relayed || !e.Retryable {
			t.Errorf("a caller in Go gets %#v", err)
		}
		tries.Store(0)
		p.want("return "+relayedCall+".catch((e) => [e.name, e.message, Object.keys(e)])",
			`["Error","no node answered",["retryable","remote"]]`)
	}, defineOutage(&tries))
}

func TestFullBatchKeepsItsCode(t *testing.T) {
	withPad(t, func(p pad) {
		p.Object = actortest.Update[any](p.Object, p.Runtime.Class(),
			kit.BoundEvents(1<<19).(actortest.Option))
		err := p.Ref("Pad/a").Call(p.t.Context(), "run", `ctx.storage.transactionSync(() => {
			for (let i = 0; i < 9; i++) ctx.storage.kv.put("k" + i, new Uint8Array(1e6))
		})`, nil)
		if !errors.Is(err, actor.ErrBatchTooLarge) {
			t.Errorf("a caller in Go gets %#v", err)
		}
		p.want(`await storage.transaction(async (txn) => {
			for (let i = 0; i < 5; i++) await txn.put("k" + i, new Uint8Array(2e6)) })`,
			"error await storage.sync()")
	})
}
