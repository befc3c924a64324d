package nodetest

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// stall is an argument that takes so long to decode. It holds a call up after it has left the
// mailbox and before it runs, as a wait for a CPU does in real time.
type stall struct{ d time.Duration }

func (s stall) MarshalText() ([]byte, error) { return []byte(s.d.String()), nil }

func (s *stall) UnmarshalText(text []byte) (err error) {
	s.d, err = time.ParseDuration(string(text))
	<-time.After(s.d)
	return err
}

type numberer struct{ last int }

func (n *numberer) Next(context.Context, stall) (int, error) {
	n.last++
	return n.last, nil
}

func TestCallThatWaitsToBeginIsNotOvertakenWhenItsNodeOwnsTheShardAgain(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 3, actor.Define("Numberer",
			func(context.Context, *actor.State) (*numberer, error) { return new(numberer), nil }))
		c.Settle()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var refs []actor.Ref
		var waits [][]func(context.Context) (int, error)
		for i := range 32 { // some will be in shards that get their old owner back
			refs = append(refs, c.Client().Object("Numberer", fmt.Sprint(i)))
			first := actor.Start[int](ctx, refs[i], "Next", stall{8 * time.Second})
			waits = append(waits, []func(context.Context) (int, error){first.Wait})
		}
		<-time.After(100 * time.Millisecond)
		for i := range 3 {
			c.Network().Cut(c.Host(i), c.Host((i+1)%3))
		}
		<-time.After(3 * time.Second)
		for i := range 3 {
			c.Network().Heal(c.Host(i), c.Host((i+1)%3))
		}
		<-time.After(3 * time.Second)
		for i, ref := range refs {
			waits[i] = append(waits[i], actor.Start[int](ctx, ref, "Next", stall{}).Wait)
		}
		for i, w := range waits {
			first, err := w[0](ctx)
			second, err2 := w[1](ctx)
			if err != nil || err2 != nil || first != 1 || second != 2 {
				t.Fatalf("object %d: got %d, %v and then %d, %v", i, first, err, second, err2)
			}
		}
	})
}
