package mail

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
)

type countingRelay struct{ sent int }

func (r *countingRelay) Send(context.Context, email.Message) error {
	r.sent++
	return nil
}

func TestNothingIsSentUntilTheHoldIsKnownToHaveEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		relay := new(countingRelay)
		g := &HoldGuard{Relay: relay}
		errDown := errors.New("no owner")
		for _, c := range []struct {
			answer error
			lasts  time.Duration
			want   error
			sent   int
		}{
			{ErrHeld, time.Hour, ErrHeld, 0},
			{errDown, time.Hour, errDown, 0},
			{ErrHeld, holdTime / 2, nil, 1},
			{errDown, time.Hour, nil, 2},
		} {
			began := time.Now()
			g.Check = func(context.Context) error {
				if time.Since(began) < c.lasts {
					return c.answer
				}
				return nil
			}

			err := g.Send(t.Context(), email.Message{})
			if !errors.Is(err, c.want) || relay.sent != c.sent {
				t.Errorf("%v for %v: got %v, and %d are sent", c.answer, c.lasts, err, relay.sent)
			}
		}
	})
}
