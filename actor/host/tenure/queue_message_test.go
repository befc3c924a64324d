package tenure

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// countTurns lets senders with endless backlogs deliver for ten rounds, as couriers do. It returns
// the fewest and the most messages that any one sender got through.
func countTurns(senders, mailbox int, cost time.Duration) (fewest, most int) {
	d, served := newDesk(false), make([]int, senders)
	d.policy.Mailbox = mailbox
	end := 10 * time.Duration(senders) * cost
	for i := range senders {
		v := messageOf(cost)
		v.sender = fmt.Sprint(i)
		v.then = func(last *visit) {
			if d.now > end {
				return
			}
			if last.why == 0 {
				served[i]++
			}
			pause := time.Duration(float64(last.RetryAfter()) * (1 - 0.9*d.rand.Float64()))
			d.after(d.trip+pause, func() { d.send(1, v) })
		}
		d.send(1, v)
	}
	d.pass(end)
	d.finish(nil)
	return slices.Min(served), slices.Max(served)
}

func TestSendersThatMustComeAgainKeepTheirTurn(t *testing.T) {
	for _, c := range []struct{ senders, mailbox int }{{100, 4096}, {20, 8}} {
		if fewest, most := countTurns(c.senders, c.mailbox, time.Second); fewest < 8 {
			t.Errorf("%+v: senders had %d to %d turns, want about 10", c, fewest, most)
		}
	}
}

func TestAThousandSendersKeepTheirTurn(t *testing.T) {
	slowtest.Only(t)
	if fewest, most := countTurns(1000, 4096, 100*ms); fewest < 8 {
		t.Errorf("senders had %d to %d turns, want about 10", fewest, most)
	}
}
