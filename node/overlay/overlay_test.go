//go:build slow

package overlay_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/overlay"
)

// TestFetch copies objects of all sizes: nothing, one that comes in several answers, and one that
// is too large.
func TestFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, stock.Map())
		o := overlay.Of(c.Client(), overlay.Config{}, 14<<20)
		value := bytes.Repeat([]byte("x"), 1<<20)
		object := c.Client().Object("Map", "m")
		fetch := func() (keys, size int, err error) {
			err = o.Fetch(t.Context(), object.ID(), func(c *host.Content) error {
				for _, e := range c.Items {
					keys, size = keys+1, size+len(hosting.SharedBytes(e.Value))
				}
				return nil
			})
			return keys, size, err
		}
		for stored := 0; ; stored++ {
			switch stored {
			case 0, 1, 13:
				keys, size, err := fetch()
				if err != nil || keys != stored || size < stored<<20 {
					t.Fatalf("of %d entries: %d with %d bytes, %v", stored, keys, size, err)
				}
			case 15:
				_, _, err := fetch()
				if !errors.Is(err, actor.ErrUnreachable) ||
					!strings.Contains(err.Error(), "14 MiB") ||
					!strings.Contains(err.Error(), "--live Map") {
					t.Fatalf("a large object: %v", err)
				}
				return
			}
			entry := map[string]any{fmt.Sprint(stored): value}
			if err := object.Call(t.Context(), "Put", entry, nil); err != nil {
				t.Fatal(err)
			}
		}
	})
}

type reminder struct{ s *actor.State }

func newReminder(_ context.Context, s *actor.State) (*reminder, error) { return &reminder{s}, nil }

func (r *reminder) Set(ctx context.Context, at time.Time) error {
	return r.s.Storage().SetAlarm(ctx, at)
}

func (r *reminder) Alarm(context.Context, actor.AlarmInfo) error { return nil }

// TestAlarms: the alarm of a copied object is due when it was set for only if the user wants that.
func TestAlarms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, actor.Define("Reminder", newReminder))
		at := time.Now().Add(time.Hour).Truncate(time.Millisecond)
		object := c.Client().Object("Reminder", "r")
		if err := object.Call(t.Context(), "Set", at, nil); err != nil {
			t.Fatal(err)
		}
		for _, fires := range []bool{false, true} {
			o := overlay.Of(c.Client(), overlay.Config{Alarms: fires}, 1)
			err := o.Fetch(t.Context(), object.ID(), func(c *host.Content) error {
				a := c.Alarm
				if a == nil || a.Scheduled != at.UnixMilli() || (a.Due == a.Scheduled) != fires ||
					a.Due < a.Scheduled {
					t.Errorf("with Alarms %v: %+v", fires, a)
				}
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		}
	})
}

// TestRelayKeepsOrder: the calls of one reference run in their order, though none waits for the one
// before it.
func TestRelayKeepsOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, stock.Counter())
		o := overlay.Of(c.Client(), overlay.Config{Live: []string{"Counter"}}, 1)
		one, err := actor.Marshal(1)
		if err != nil {
			t.Fatal(err)
		}
		const calls = 100
		var results [calls]chan *host.Result
		for i := range results {
			results[i] = make(chan *host.Result, 1)
			call := &host.Call{Object: actor.ID{Class: "Counter", Key: "c"}, Method: "Increment",
				Encoding: uint8(codec.EncodingMsgpack), Arg: one,
				Respond: func(r *host.Result) { results[i] <- r }}
			if !o.Relay(7, call) {
				t.Fatal("not sent to the cluster")
			}
		}
		for i := range results {
			var n int
			if r := <-results[i]; r.Err != nil {
				t.Fatal(r.Err)
			} else if err := actor.Unmarshal(r.Value, &n); err != nil || n != i+1 {
				t.Fatalf("call %d was number %d (%v)", i+1, n, err)
			}
		}
	})
}

func TestRelayRefusesSockets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, stock.Counter())
		o := overlay.Of(c.Client(), overlay.Config{Live: []string{"Counter"}}, 1)
		result := make(chan *host.Result, 1)
		o.Relay(7, &host.Call{Object: actor.ID{Class: "Counter", Key: "c"}, Method: "socket.open",
			Respond: func(r *host.Result) { result <- r }})
		if r := <-result; r.Err == nil || !strings.Contains(r.Err.Error(), "--live Counter") {
			t.Fatalf("the error does not name the flag: %v", r.Err)
		}
	})
}

type mirror struct{}

func newMirror(context.Context, *actor.State) (*mirror, error) { return &mirror{}, nil }

func (*mirror) Who(ctx context.Context) (string, error) {
	p := actor.Caller(ctx)
	return p.Role + "/" + p.Name, nil
}

// TestRelayKeepsCaller: an object of a live class sees who began the chain of calls.
func TestRelayKeepsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, actor.Define("Mirror", newMirror))
		o := overlay.Of(c.Client(), overlay.Config{Live: []string{"Mirror"}}, 1)
		for _, enc := range []codec.Encoding{codec.EncodingNone, codec.EncodingJSON} {
			result := make(chan *host.Result, 1)
			o.Relay(7, &host.Call{Object: actor.ID{Class: "Mirror", Key: "m"}, Method: "Who",
				Encoding: uint8(enc), Caller: &actor.Principal{Role: "user", Name: "anna"},
				Respond: func(r *host.Result) { result <- r }})
			if r := <-result; r.Err != nil || !bytes.Contains(r.Value, []byte("user/anna")) {
				t.Errorf("encoding %d: the caller is %q (%v); want user/anna", enc, r.Value, r.Err)
			}
		}
	})
}
