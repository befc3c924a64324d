//go:build slow

package objectcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/runcheck"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
)

// defineRelease returns a flow with an argument A and steps that return an R. A run's key decides
// how it ends.
func defineRelease[A, R any](began *atomic.Int32, version int, steps ...string) actor.Class {
	return flow.Define("Pay", version, func(f *flow.Flow, _ A) error {
		for _, name := range steps {
			_, _ = flow.Step(f, name, func(context.Context) (r R, _ error) {
				began.Add(1)
				raw, err := actor.Marshal(map[string]int{"Amount": 9})
				err = cmp.Or(err, actor.Unmarshal(raw, &r))
				return r, err
			})
		}
		switch f.ID().Key {
		case "done":
			return nil
		case "stuck":
			panic("a mistake")
		case "large": // its export has several lines
			for i := range 4 {
				_, _ = flow.Step(f, fmt.Sprint(i), func(context.Context) ([]byte, error) {
					return make([]byte, 1<<20), nil
				})
			}
		}
		return f.Wait("packed", time.Hour, nil)
	})
}

func TestRunsCheckNamesWhatABuildWouldBreakAndChangesNothing(t *testing.T) {
	type amount struct{ Amount int }
	type cents struct{ Cents int }
	synctest.Test(t, func(t *testing.T) {
		n, same := new(atomic.Int32), defineRelease[amount, amount]
		c := nodetest.Start(t, 3, same(n, 2, "pay"))
		ctx, cl := t.Context(), ops.New(c.Client(), cmdtest.NewAsker(c).Servers, 10*time.Second)
		for _, key := range []string{"a/b", "large", "done", "stuck"} {
			if err := c.Client().Object("Pay", key).Call(ctx, "Start", amount{9}, nil); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(10 * time.Second)
		describe := func() (all string) {
			for line, err := range cl.Export(ctx, ops.ExportOptions{Class: "Pay"}) {
				all += string(line.JSON)
				if err != nil {
					t.Fatal(err)
				}
			}
			return fmt.Sprint(all, n.Load())
		}
		before := describe()
		o := runcheck.Options{Timeout: time.Second, Progress: func(int) {}}
		check := func(class actor.Class, passes bool, texts ...string) {
			t.Helper()
			o.Classes = []actor.Class{class}
			report, err := runcheck.Check(ctx, cl, o)
			got := fmt.Sprint(err)
			if err == nil {
				got, err = report.Format(), report.Err()
			}
			for _, text := range texts {
				if (err == nil) != passes || !strings.Contains(got, text) {
					t.Errorf("%s%v; want %q", got, err, text)
				}
			}
		}
		check(same(n, 2, "pay"), true, "3 checked: 0 would break, 1 already stuck; 1 ended")
		check(same(n, 2, "ask", "pay"), false, `at step "ask"`, "  Pay/a/b\n  Pay/large\n")
		check(flow.Define("Other", 1, func(*flow.Flow, int) error { return nil }), false,
			"no flow Pay", "3 would break")

		o.Scope = actor.ID{Class: "Pay", Key: "a/b"}
		check(same(n, 3), false, `does not reach the stored step "pay"`)
		check(same(n, 1, "pay"), false, "stored in version 2")
		check(defineRelease[cents, amount](n, 2, "pay"), false, "argument", `"Amount"`, `"Cents"`)
		check(defineRelease[amount, cents](n, 2, "pay"), false, "result", `"Amount"`, `"Cents"`)
		check(defineRelease[struct{}, amount](n, 2, "pay"), true, "warning", `"Amount"`)
		check(defineRelease[cents, amount](n, 3, "pay"), false, "--allow-renamed")
		o.AllowRenamed = true
		check(defineRelease[cents, amount](n, 3, "pay"), true, "warning", `"Cents"`)
		check(flow.Define("Pay", 2, func(*flow.Flow, amount) error { return nil }), false,
			"does not reach")
		check(flow.Define("Pay", 2, func(*flow.Flow, amount) error { <-ctx.Done(); return nil }),
			false, "Pay/a/b has not ended")
		o.Scope.Key = "none"
		check(same(n, 2), false, "nothing stored")
		o.Scope.Class = "pay"
		check(same(n, 2), false, "want one of Pay")
		if describe() != before {
			t.Error("a check has begun a step, or changed a run")
		}

		o.Scope = actor.ID{}
		c.Kill(1)
		c.Kill(2)
		<-time.After(5 * time.Second)
		check(same(n, 2, "pay"), false, "cannot read shard")
	})
}

func TestTheFlowOfTheBenchmarksIsNotTheProgramsOwn(t *testing.T) {
	own := defineRelease[int, int](nil, 1)
	if slices.ContainsFunc(bench.Classes(), isOwnFlow) || !isOwnFlow(own) {
		t.Error("runs check would not say that the stock program has no flows, or would always")
	}
}
