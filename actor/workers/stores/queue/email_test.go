package queue

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

var mixedChains = []string{"", "", "x", "x", "y", ""}

func TestABatchHasOneChainOfAutomaticEmail(t *testing.T) {
	for _, kind := range []binding.Kind{binding.SendEmail, binding.Service, binding.Queue} {
		checkBatches(t, kind, mixedChains, ":ab", "x:cd", "y:e", ":f")
	}
}

func TestUnpromptedEmailSharesABatchWithOrdinaryEmail(t *testing.T) {
	const auto = tracing.UnpromptedEmail
	checkBatches(t, binding.SendEmail, []string{auto, "", auto, "", "", auto}, ":abcdef")
	checkBatches(t, binding.SendEmail, []string{auto, auto, "x", auto, "", "x"},
		auto+":ab", "x:c", ":de", "x:f")
}

func TestAConsumerThatCannotSendEmailGetsWholeBatches(t *testing.T) {
	checkBatches(t, binding.D1, mixedChains, ":abcdef")
}

// checkBatches sends six messages with their chains to a consumer that has a binding of some kind.
func checkBatches(t *testing.T, kind binding.Kind, chains []string, want ...string) {
	runRig(t, `"max_batch_size": 10, "max_batch_timeout": 5, "max_concurrency": 1`, func(r *rig) {
		r.change(func() {
			p, b := r.stable[0], binding.Binding{Kind: kind, Name: "B", Target: "other"}
			if kind == binding.SendEmail {
				p.Local = append(p.Local, b)
			} else {
				p.External = append(p.External, b)
			}
		})

		var got []string
		r.process.Run = func(ctx context.Context, p *program.Program,
			e *program.Event) (program.Outcome, error) {
			text := tracing.From(ctx).EmailChain() + ":"
			for _, m := range e.Messages {
				text += m.Text
			}
			r.change(func() { got = append(got, text) })
			return r.consume(ctx, p, e)
		}

		for i, text := range []string{"a", "b", "c", "d", "e", "f"} {
			ctx := tracing.With(r.t.Context(), (*tracing.Context)(nil).WithEmailChain(chains[i]))
			check(r.t, stores.Change(ctx, r, "Send", post(text), nil))
		}
		r.expect(5*time.Second, "a", "b", "c", "d", "e", "f")
		r.wantLeft(0)
		if !slices.Equal(got, want) {
			r.t.Errorf("with %s: got the batches %q, want %q", kind, got, want)
		}
	})
}
