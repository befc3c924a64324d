package nodetest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const turnstileTime = 20 * time.Millisecond

type turnstile struct{ passed int }

func (s *turnstile) Pass(context.Context) (int, error) {
	// Uneven times defeat the forecast, so that calls are also refused while they wait.
	<-time.After(turnstileTime/2 + turnstileTime*time.Duration(s.passed/25%2))
	s.passed++
	return s.passed, nil
}

func TestKeyedCallsOfOneRefKeepGoodputAndOrderUnderOverload(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := watch(t, actor.Define("Turnstile",
			func(context.Context, *actor.State) (*turnstile, error) { return new(turnstile), nil }))
		const capacity = 1000
		for _, load := range []float64{1.2, 3, 10} {
			ref := c.Client().Object("Turnstile", fmt.Sprint(load))
			var waits []func(context.Context) (int, error)
			tick := time.Tick(time.Duration(float64(turnstileTime) / load))
			for i := range int(load * capacity) {
				<-tick
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				t.Cleanup(cancel)
				call := actor.Start[int](ctx, ref, "Pass", nil, actor.Idempotent(fmt.Sprint(i)))
				waits = append(waits, call.Wait)
			}
			good, unknown, last := 0, 0, 0
			for _, wait := range waits {
				n, err := wait(t.Context())
				switch e, _ := errors.AsType[*actor.Error](err); {
				case err == nil && n <= last:
					t.Fatalf("at %v times the capacity, result %d follows %d", load, n, last)
				case err == nil:
					good, last = good+1, n
				case e.Outcome != actor.DidNotRun:
					unknown++
				}
			}
			t.Logf("load %v: %d calls were served, and %d may have run", load, good, unknown)
			if good < capacity*9/10 || unknown > len(waits)/50 {
				t.Errorf("want 90 %% of %d served, and under 2 %% of %d in doubt", capacity, len(waits))
			}
		}
	})
}
