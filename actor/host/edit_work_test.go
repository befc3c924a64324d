package host

import (
	"errors"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

func plannedWork(name string) work.Contents {
	return work.Contents{Schedules: []work.Planned{{Schedule: work.Schedule{Name: name,
		Method: "Read", When: work.When{At: 4e12}}}}}
}

// TestHoldOfWork imports without a Resume. Then it pauses.
func TestHoldOfWork(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		id := actor.ID{Class: "Probe", Key: "k"}
		first := plannedWork("a")
		first.More = true
		for i, step := range []struct {
			Change
			held bool
		}{
			{Change{Pause: true}, false},
			{Change{Content: &Content{Work: first}}, true},
			{Change{Content: &Content{Follows: true, Work: plannedWork("b")}}, false},
			{Change{Pause: true}, true},
			{Change{Resume: true}, false},
		} {
			if err := w.h.changeNow(w.t.Context(), fakeShard, id, step.Change); err != nil {
				t.Fatal(i, err)
			}
			if held, err := work.Stored(w.l, id).Held(); held != step.held || err != nil {
				t.Fatal(i, held, err)
			}
		}
	})
}

// TestRewindRemovesHalfItsSchedules begins anew after some schedules, as a new owner does.
func TestRewindRemovesHalfItsSchedules(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		id := actor.ID{Class: "Probe", Key: "k"}
		ticket, _ := w.h.Ticket(fakeShard, id, 1e12)
		rec := shard.Rewind{Token: ticket.Token, Number: ticket.Number, Moment: "m"}
		r, failed := w.h.Rewinding(fakeShard, id, rec)
		if failed != nil {
			t.Fatal(failed)
		}
		half := shard.Write{Key: append(shard.MetaKey("Probe", "k", shard.MetaSchedules), "as"...),
			Value: []byte{1}}
		err := errors.Join(r.Close(func(*shard.Rewind) (shard.Rewind, error) { return rec, nil }),
			r.Clear("u"), r.Write([]shard.Write{half}), r.Clear("u"))
		if empty, _ := stored.IsEmpty(w.l, id); !empty || err != nil {
			t.Errorf("empty: %t, %v", empty, err)
		}
	})
}
