package flow

import (
	"context"
	"crypto/rand"
	"strconv"

	"github.com/ringfence/ringfence/actor/internal/cause"
)

// deriveNonce returns the nonce of a run that starts in the event of ctx. A restore repeats the
// Start with the same cause. With a random nonce, the run would then charge under another key.
func deriveNonce(ctx context.Context) string {
	if c, _ := ctx.Value(cause.Key{}).(cause.Cause); c != 0 {
		return strconv.FormatUint(uint64(c), 10)
	}
	return rand.Text()
}

// withCause returns the context for a step's message or function. The cause of the pass would not
// do: it depends on what has woken the run, and how often.
func (f *Flow) withCause(ctx context.Context, step string) context.Context {
	return &stepContext{ctx, f, step}
}

// stepContext derives the cause on demand, because most steps call no object.
type stepContext struct {
	context.Context
	f    *Flow
	step string
}

func (c *stepContext) Value(key any) any {
	if key == (cause.Key{}) {
		return cause.FromKey(c.f.ID(), c.f.keys+c.step)
	}
	return c.Context.Value(key)
}
