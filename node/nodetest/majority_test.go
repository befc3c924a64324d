package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
)

// TestCallsWithoutAMajority: callers hear that their calls did not run, and why, although the calls
// wait for an owner as long as they can. A call that happens to be sent again at its deadline may
// have run, as far as its caller knows. One that ends while it dials a dead node says so.
func TestCallsWithoutAMajority(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, tallies())
		c.Kill(1)
		c.Kill(2)
		time.Sleep(5 * time.Second) // virtual
		const calls = 20
		unsure := 0
		for i := range calls {
			limit := time.Duration(i+1) * 250 * time.Millisecond
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			err := c.Client().Object("Tally", fmt.Sprint(i)).Call(ctx, "Add", int64(1), nil)
			cancel()
			e, ok := errors.AsType[*actor.Error](err)
			switch {
			case ok && (e.Outcome == actor.MayHaveRun || strings.Contains(e.Message, "connecting")):
				unsure++
			case !ok || !strings.Contains(e.Message, "no owner"):
				t.Errorf("within %v: %v", limit, err)
			}
		}
		if unsure > calls/4 {
			t.Errorf("%d of %d callers do not hear that there is no owner", unsure, calls)
		}
	})
}
