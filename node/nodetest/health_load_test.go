package nodetest

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// checkout is slow until the test follows the advice of doctor.
type checkout struct {
	s     *actor.State
	quick *atomic.Bool
}

func (c *checkout) Pay(context.Context) error {
	if !c.quick.Load() {
		time.Sleep(200 * time.Millisecond)
	}
	return nil
}

func (c *checkout) Flood(ctx context.Context, to string) (err error) {
	for i := 0; i < 300 && err == nil; i++ {
		err = c.s.Send(ctx, actor.ID{Class: "Checkout", Key: to}, "Pay", nil)
	}
	return err
}

func TestDoctorNamesOverloadAndItsAdviceHelps(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var quick atomic.Bool
		w := watch(t, actor.Define("Checkout",
			func(_ context.Context, s *actor.State) (*checkout, error) {
				return &checkout{s, &quick}, nil
			}))
		operator := ops.At(w.Client(), w.Node(0).Addr())
		var keys []string // of the node that is scraped
		for i := 0; len(keys) < 2; i++ {
			if key := fmt.Sprint(i); w.Owner("Checkout", key) == 0 {
				keys = append(keys, key)
			}
		}
		hot, sender := keys[0], keys[1]
		err := w.Client().Object("Checkout", sender).Call(t.Context(), "Flood", "bank", nil)
		if err != nil {
			t.Fatal(err)
		}
		var failed atomic.Int64
		var callers sync.WaitGroup
		offer := func(seconds int) {
			for range 15 * seconds {
				time.Sleep(time.Second / 15)
				callers.Go(func() {
					ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
					defer cancel()
					if w.Client().Object("Checkout", hot).Call(ctx, "Pay", nil, nil) != nil {
						failed.Add(1)
					}
				})
			}
		}
		finds := func(cause, text string) bool {
			h, err := operator.Health(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			t.Log(h.Findings)
			return slices.ContainsFunc(h.Findings, func(x ops.Finding) bool {
				return x.Cause == cause && strings.Contains(x.Problem, text)
			})
		}

		offer(15)
		metrics := w.scrape()
		for _, series := range []string{`calls_shed_total{reason="late"} [1-9]`,
			`queue_events{queue="mailbox"} [1-9]`, `queue_delay_seconds{queue="mailbox"} [0.]*[1-9]`,
			`work_late_seconds{class="Checkout",kind="message"} 1\d`, `node_slow 0`} {
			if !regexp.MustCompile(`\nringfence_` + series).MatchString(metrics) {
				t.Errorf("no metric matches %s", series)
			}
		}
		if !finds("hot-object", "Checkout/"+hot) || !finds("hot-object", "Pay takes 200ms") ||
			!finds("late-work", "from Checkout/"+sender+" to Checkout/bank") {
			t.Error("doctor does not name the culprits")
		}

		quick.Store(true)
		callers.Wait()
		failed.Store(0)
		offer(5)
		callers.Wait()
		if failed.Load() > 0 || finds("late-work", "") {
			t.Errorf("with a quicker method, %d calls fail, or messages stay late", failed.Load())
		}
	})
}
