package frontend

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/transport"
)

// noOwners knows no ring and no owner.
type noOwners struct{}

func (noOwners) Ring() *ring.Ring                       { return nil }
func (noOwners) Hint(ring.GroupID) (replica.Hint, bool) { return replica.Hint{}, false }

type fakePeer struct {
	reads  bool
	filled atomic.Bool
}

func (p *fakePeer) caughtUp() bool { return p.reads }
func (p *fakePeer) full(bool)      { p.filled.Store(true) }

// A gateway makes a reference for each request. Those that are refused must leave nothing behind,
// or the connection ends one day.
func TestRefusalsThatWereReadAreForgotten(t *testing.T) {
	for _, reads := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			p := &fakePeer{reads: reads}
			b := newStreams(New(Config{Owners: noOwners{}}), p)
			for stream := range uint64(3 * refusedAsk) {
				d := &delivery{streams: b, done: func(transport.Reply) {}, stream: stream + 1,
					generation: 1}
				d.fail(notOwner(actor.ID{Class: "C", Key: "k"}, "a test"), 0)
				synctest.Wait()
			}
			if left := len(b.refused); reads != (left < refusedAsk) {
				t.Errorf("the peer reads: %v; %d refusals are remembered", reads, left)
			}
			for stream := uint64(1); !reads && stream <= refusedMax+1; stream++ {
				b.refuse(&delivery{stream: stream, generation: 1})
			}
			if p.filled.Load() == reads {
				t.Errorf("the peer reads: %v; its connection was ended: %v", reads,
					p.filled.Load())
			}
		})
	}
}

func TestOnlyCallsThatAreSentAgainEndTheirGeneration(t *testing.T) {
	for _, c := range []struct {
		err    actor.Error
		key    string
		millis uint32
		ends   bool
	}{
		{actor.Error{Code: actor.CodeNotOwner, Retryable: true}, "key", 0, true},
		{actor.Error{Code: actor.CodeDeadline}, "", 0, false},
		{actor.Error{Code: actor.CodeDeadline}, "key", 0, true},
		{actor.Error{Code: actor.CodeOverloaded, Overloaded: true, RetryAfter: 1}, "", 1, false},
		{actor.Error{Code: actor.CodeOverloaded, Overloaded: true, RetryAfter: 1}, "key", 1, true},
	} {
		b := newStreams(New(Config{Owners: noOwners{}}), nil)
		var got transport.Reply
		d := &delivery{streams: b, done: func(p transport.Reply) { got = p }, stream: 1}
		d.event.Idempotent, c.err.Outcome = c.key, actor.DidNotRun
		d.fail(&c.err, 0)
		if b.isRefused(d) != c.ends || got.RetryMillis != c.millis {
			t.Errorf("%v: later calls are refused: %v; %+v", c.err.Code, b.isRefused(d), got)
		}
	}
}

func TestOnlyLaterCallsWouldOvertakeOneThatMayComeAgain(t *testing.T) {
	for _, c := range []struct {
		key            string
		noRetry, stops bool
	}{{"", false, false}, {"key", true, false}, {"key", false, true}} {
		b := newStreams(New(Config{Owners: noOwners{}}), nil)
		at := func(generation, place uint64) *delivery {
			return &delivery{streams: b, stream: 1, generation: generation, place: place}
		}
		refused := at(1, 2)
		refused.event.Idempotent, refused.noRetry = c.key, c.noRetry
		refused.NoteRefusal()
		got := [...]bool{at(1, 1).WouldOvertake(), at(1, 3).WouldOvertake(), at(2, 4).WouldOvertake()}
		if got != [...]bool{false, c.stops, false} {
			t.Errorf("%+v: an earlier call, a later one, and one of the next generation: %v", c, got)
		}
	}
}
