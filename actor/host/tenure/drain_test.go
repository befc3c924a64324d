package tenure

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

func TestPartialPauseKeepsTheOrderOfCalls(t *testing.T) {
	tenure := New(shard.Token(1), nil)
	policy := &Policy{Mailbox: 10, MailboxBytes: 100, Interleaved: true}
	started := ""
	var perform func([]Action)
	perform = func(out []Action) {
		for _, a := range out {
			if a.Kind == ActStart {
				started += " " + a.Event.Data.(string)
				perform(tenure.Yield(nil, a.Event))
			}
		}
	}

	tenure.PauseSome(nil, func(ev *Event) bool { return ev.Data == "slow" })
	a, b := actor.ID{Class: "C", Key: "a"}, actor.ID{Class: "C", Key: "b"}
	for _, ev := range []*Event{
		{Object: a, Data: "before"},
		{Object: a, Data: "slow"},
		{Object: a, Data: "behind"},
		{Object: a, Data: "awaited", Awaited: true},
		{Object: a, Data: "message", Message: true},
		{Object: b, Data: "other"},
	} {
		perform(tenure.Deliver(nil, ev, policy))
	}
	perform(tenure.Resume(nil))
	tenure.EachPaused(func(ev *Event) { started += " (" + ev.Data.(string) + ")" })
	perform(tenure.PauseSome(nil, nil))

	if want := " before awaited message other (slow) (behind) slow behind"; started != want {
		t.Errorf("began:%s, want%s", started, want)
	}
}
