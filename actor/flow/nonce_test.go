package flow_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/flow"
)

// season is long enough for a run to expire, so that the next one can have its name.
const season = 31 * 24 * time.Hour

func invoiceOf(way string) actor.ID { return actor.ID{Class: "Invoice", Key: way} }

// biller starts its invoice twice, a season apart. In a replay, all differs that may differ after a
// restore: the clock, the number of messages and pages, and the release.
type biller struct {
	s      *actor.State
	way    string
	replay bool
	turned int // pages
}

func (b *biller) countPages() int {
	if b.replay {
		return 1
	}
	return 3
}

func seasonStart(n int) time.Time {
	return time.Date(2000, 1, 2, 0, 0, 0, 0, time.UTC).Add(time.Duration(n) * season)
}

func (b *biller) declare(ctx context.Context) error {
	switch b.way {
	case "declared times":
		return errors.Join(b.s.Schedule(ctx, "first", actor.At(seasonStart(0)), "Bill", 0),
			b.s.Schedule(ctx, "second", actor.At(seasonStart(1)), "Bill", 0))
	case "alarm", "renewed schedule", "child flow", "idempotency key", "no cause":
		return nil
	}
	return b.s.Schedule(ctx, fmt.Sprint("bill-", b.replay), actor.Cron("0 0 2 * *", ""), "Bill",
		b.countPages())
}

func (b *biller) Wake(context.Context) error { return nil }

func (b *biller) Open(ctx context.Context) error {
	switch b.way {
	case "alarm":
		return b.s.Storage().SetAlarm(ctx, seasonStart(0))
	case "renewed schedule":
		return b.Bill(ctx, 0)
	case "child flow":
		return b.s.Send(ctx, actor.ID{Class: "Contract", Key: "ann"}, "Start", 0)
	}
	return nil
}

func (b *biller) Alarm(ctx context.Context, info actor.AlarmInfo) error {
	return errors.Join(b.s.Storage().SetAlarm(ctx, info.Scheduled.Add(season)), b.Bill(ctx, 0))
}

func (b *biller) Bill(ctx context.Context, pages int) error {
	invoice := b.s.Object("Invoice", b.way)
	switch b.way {
	case "call":
		return invoice.Call(ctx, "Start", 0, nil)
	case "reply":
		return b.s.Send(ctx, invoiceOf(b.way), "Status", nil, actor.ReplyTo("Replied", ""))
	case "renewed schedule":
		return errors.Join(b.s.Send(ctx, invoiceOf(b.way), "Start", 0),
			b.s.Schedule(ctx, "renew", actor.At(time.Now().Add(season)), "Bill", 0))
	case "pages by schedule":
		if pages > 0 {
			time.Sleep(1500 * time.Microsecond)
			return b.s.Schedule(ctx, "page", actor.At(time.Now()), "Bill", pages-1)
		}
	case "pages with a cursor":
		if b.turned++; b.turned%(pages+1) != 0 {
			return b.s.Schedule(ctx, "page", actor.At(actor.Due(ctx)), "Bill", pages)
		}
	case "pages by message":
		if pages > 0 {
			return b.s.Send(ctx, b.s.ID(), "Bill", pages-1)
		}
	case "polling, with an idempotency key":
		if pages > 0 {
			return b.s.Schedule(ctx, "poll", actor.At(time.Now().Add(time.Hour)), "Bill", pages-1)
		}
		return invoice.Call(ctx, "Start", 0, nil, actor.Idempotent(time.Now().UTC().Format("Jan")))
	}
	return b.s.Send(ctx, invoiceOf(b.way), "Start", 0)
}

func (b *biller) Replied(ctx context.Context, _ actor.Reply) error {
	return b.s.Send(ctx, invoiceOf(b.way), "Start", 0)
}

func runContract(f *flow.Flow, _ int) error {
	child := invoiceOf("child flow")
	return errors.Join(f.Call("first", child, "Start", 0, nil), f.Sleep("pause", season),
		f.Call("second", child, "Start", 0, nil))
}

// collectKeys returns the keys under which the invoice of each way charges.
func collectKeys(t *testing.T, ways []string, replay bool) map[string][]string {
	charges := new(run)
	invoice := flow.Define("Invoice", 1, func(f *flow.Flow, _ int) error {
		return f.Do("pay", func(context.Context) error {
			charges.note(f.ID().Key + "=" + f.Key("pay"))
			return nil
		})
	})
	class := actor.Define("Biller", func(ctx context.Context, s *actor.State) (*biller, error) {
		b := &biller{s: s, way: s.ID().Key, replay: replay}
		return b, b.declare(ctx)
	})
	synctest.Test(t, func(t *testing.T) {
		o := actortest.New[any](t, class, "unused",
			actortest.With(invoice, flow.Define("Contract", 1, runContract)))
		call := func(class, key, method string, arg any, opts ...actor.CallOption) {
			err := o.Object(class, key).Call(t.Context(), method, arg, nil, opts...)
			if err != nil {
				t.Fatal(err)
			}
		}
		if replay {
			o.Advance(time.Hour)
			o.Move()
		}
		for _, way := range ways {
			call("Biller", way, "Wake", nil)
			call("Biller", way, "Open", nil, actor.Idempotent("open"))
		}
		for i, pause := range []time.Duration{season, 48 * time.Hour} {
			call("Invoice", "idempotency key", "Start", 0, actor.Idempotent(fmt.Sprint(i)))
			call("Invoice", "no cause", "Start", 0)
			o.Advance(pause)
		}
	})
	keys := map[string][]string{}
	for _, note := range charges.notes() {
		way, key, _ := strings.Cut(note, "=")
		keys[way] = append(keys[way], key)
	}
	return keys
}

// checkKeys wants two runs of one name to have different keys, and a replay to have the same ones
// if and only if they have a cause.
func checkKeys(t *testing.T, ways ...string) (err error) {
	first, replay := collectKeys(t, ways, false), collectKeys(t, ways, true)
	for _, way := range ways {
		a, b := first[way], replay[way]
		if len(a) != 2 || a[0] == a[1] || slices.Equal(a, b) == (way == "no cause") {
			err = errors.Join(err, fmt.Errorf("%s: the keys are %q, and in a replay %q", way, a, b))
		}
	}
	return err
}

func TestKeysFollowTheCause(t *testing.T) {
	if err := checkKeys(t, "message", "call", "reply", "pages by schedule", "pages with a cursor",
		"pages by message", "renewed schedule", "declared times", "alarm", "child flow",
		"idempotency key", "polling, with an idempotency key", "no cause"); err != nil {
		t.Error(err)
	}
}

func TestRunThatAStepStartsHasTheSameKeysInAnyAttempt(t *testing.T) {
	var keys [2]string
	for failures := range keys {
		with(t, func(r *run, f *flow.Flow) error {
			return f.Do("a", func(ctx context.Context) error {
				if f.ID().Key == "child" {
					keys[failures] = f.Key("a")
					return nil
				} else if r.note("try") <= failures {
					return errDown
				}
				return r.Object.Object("F", "child").Call(ctx, "Start", 0, nil)
			})
		}, func(r *run) {
			if err := r.Call(r.t.Context(), "Start", 0, nil, actor.Idempotent("k")); err != nil {
				r.t.Fatal(err)
			}
			r.Advance(time.Minute)
		})
	}
	if keys[0] == "" || keys[0] != keys[1] {
		t.Errorf("the keys are %q", keys)
	}
}
