package nodetest_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

type book struct{}

func newBook(context.Context, *actor.State) (*book, error) { return &book{}, nil }

func (*book) Page(context.Context) ([]byte, error) { return make([]byte, 1<<20), nil }

// The replies together are larger than a connection's send buffer, so they wait for room.
func TestLargeAnswersAtOnce(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cl := nodetest.Start(t, 1, actor.Define("Book", newBook)).Client()
		var wg sync.WaitGroup
		for i := range 48 {
			wg.Go(func() {
				if b, err := actor.Call[[]byte](t.Context(), cl.Object("Book", fmt.Sprint(i)),
					"Page", nil); len(
					b,
				) != 1<<20 ||
					err != nil {
					t.Errorf("%d bytes, %v", len(b), err)
				}
			})
		}
		wg.Wait()
	})
}
