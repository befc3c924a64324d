package subscription

import (
	"testing"

	"github.com/ringfence/ringfence/transport"
)

// subscribed returns an owner at which a gateway has subscribed.
func subscribed(t *testing.T) (*Owner, *Gateway) {
	t.Helper()
	o, g := NewOwner(nil), NewGateway("Room", "lobby", 7, 100)
	for _, f := range o.Subscribe(100, g.Subscribe(), nil) {
		g.Part(f.Part)
	}
	if !g.On() {
		t.Fatal("not subscribed")
	}
	return o, g
}

func TestMostSockets(t *testing.T) {
	o, _ := subscribed(t)
	for n := range uint64(MaxSockets) {
		if o.Open(100, n) != OpenOK {
			t.Fatalf("socket %d is refused", n)
		}
	}
	if o.Open(100, MaxSockets) != OpenFull {
		t.Error("one socket more is accepted")
	}
	o.Close(100, 5)
	if o.Open(100, MaxSockets) != OpenOK {
		t.Error("there is no room for a socket in place of a closed one")
	}
	o, _ = subscribed(t)
	state := make([]byte, transport.MaxAttachment)
	for n := range uint64(MaxState / len(state)) {
		o.Open(100, n)
		o.Keep(100, n, nil, state)
	}
	if o.Open(100, MaxSockets) != OpenFull {
		t.Error("a socket is accepted above the limit of state")
	}
	if o.HasRoom(100, 1, []string{"tag"}, state) || !o.HasRoom(100, 1, nil, state[1:]) {
		t.Error("the limit of state holds only for new sockets")
	}
}

// TestDeafGateway: an owner does not keep parts forever. When it drops some, the gateway hears of
// the loss.
func TestDeafGateway(t *testing.T) {
	o, g := subscribed(t)
	n := g.Add()
	o.Open(100, n)
	o.Store(100, true)
	o.Accepted(100, n)
	g.Opened(n, new(Changed))
	var end *End
	for i := 0; end == nil; i++ {
		if i > MaxUnseen>>20 {
			t.Fatal("the owner keeps everything")
		}
		a := Action{Kind: transport.SocketBinary, Sockets: []uint64{n}, Data: make([]byte, 1<<20)}
		end = o.Emit(100, []Action{a})[0].End
	}
	g.End(end, 101)
	for _, f := range o.Subscribe(100, g.Subscribe(), nil) {
		g.Part(f.Part)
	}
	if !g.On() || !g.MustResume(n) {
		t.Error("the socket is not resumed")
	}
}

// TestLargeEvents: whatever an event sends, its parts fit into messages, and so does the state of
// all sockets. Otherwise the gateway could never subscribe again.
func TestLargeEvents(t *testing.T) {
	o, g := subscribed(t)
	n := g.Add()
	o.Open(100, n)
	o.Accepted(100, n)
	g.Opened(n, new(Changed))
	many := make([]Action, 100_000)
	for i := range many {
		many[i] = Action{Kind: transport.SocketText, Sockets: []uint64{n}}
	}
	large := make([]Action, 60)
	for i := range large {
		large[i] = Action{Kind: transport.SocketBinary, Sockets: []uint64{n},
			Data: make([]byte, transport.MaxMessage)}
	}
	for _, actions := range [][]Action{many, large} {
		got := 0
		for _, f := range o.Emit(100, actions) {
			b := transport.AppendPart(nil, f.Part)
			var p Part
			if err := transport.DecodePart(b, &p); err != nil || len(b) > transport.MaxSocketsBody {
				t.Fatalf("a part of %d bytes with %d actions: %v", len(b), len(f.Part.Actions), err)
			}
			do, ok := g.Part(&p)
			got += len(do)
			if !ok {
				t.Fatal("a part is missing")
			}
		}
		if got != len(actions) {
			t.Errorf("%d of %d messages arrive", got, len(actions))
		}
		o.Seen(100, g.Confirm())
	}
	state := transport.SocketState{Socket: 1 << 63, Version: 1 << 63}
	for range transport.MaxSocketTags {
		state.Tags = append(state.Tags, string(make([]byte, MaxState/MaxSockets/10)))
	}
	m := &Subscribe{Sockets: make([]State, MaxSockets)}
	for i := range m.Sockets {
		m.Sockets[i] = state
	}
	if n := len(transport.AppendSubscribe(nil, m)); n > transport.MaxSocketsBody {
		t.Errorf("a Subscribe has %d bytes", n)
	}
}

// TestDeliveriesAreSmall: messages that wait for a slow reader do not keep the part in memory.
func TestDeliveriesAreSmall(t *testing.T) {
	o, g := subscribed(t)
	n := g.Add()
	o.Open(100, n)
	o.Accepted(100, n)
	g.Opened(n, new(Changed))
	p := o.Emit(100, []Action{{Kind: transport.SocketText, Sockets: []uint64{n}}})[0].Part
	do, _ := g.Part(p)
	if do[0].Action == &p.Actions[0] || do[0].Sockets != nil {
		t.Error("a delivery holds its part")
	}
}

// TestOver: a gateway that leaves an owner late does not end what began there since.
func TestOver(t *testing.T) {
	o, g := subscribed(t)
	n := g.Add()
	o.Open(100, n)
	o.Store(100, true)
	o.Accepted(100, n)
	g.Opened(n, new(Changed))
	move := func(next *Owner) *Seen {
		g.End(o.End(true, 0)[0].End, 0)
		for _, f := range next.Subscribe(100, g.Subscribe(), nil) {
			g.Part(f.Part)
		}
		return g.Over()
	}
	next := NewOwner([]Listed{{Number: 100}})
	over := move(next)
	o.Seen(100, over)
	if !o.Empty() {
		t.Error("the old owner still answers for the gateway")
	}
	o = next
	back := NewOwner([]Listed{{Number: 100}})
	move(back)
	back.Seen(100, over)
	if !back.Knows(100, n) {
		t.Error("a late message ends the new subscription")
	}
}

// TestMissedOnce: the record says that a gateway has missed something until it has subscribed.
// Nobody waits for it a second time, and it is resumed only once.
func TestMissedOnce(t *testing.T) {
	o := NewOwner([]Listed{{Number: 100}})
	if !o.Awaits() {
		t.Error("nobody waits for the gateway")
	}
	record, _ := o.GiveUp()
	if o = NewOwner(record); o.Awaits() {
		t.Error("the next owner waits again")
	}
	g := NewGateway("Room", "lobby", 7, 100)
	o.Subscribe(100, g.Subscribe(), nil)
	if !o.Outdated(100) {
		t.Fatal("the record need not change")
	}
	record, changed := o.Stored(100, true)
	o.Store(100, true)
	if !changed || len(record) != 1 || record[0].Missed || o.Outdated(100) {
		t.Errorf("the record is %+v, %v", record, changed)
	}
}

// TestStaleOwner: a gateway that has been elsewhere since is not answered by an owner whose tenure
// has ended, even if the shard is back in that process. It would be sent away again and again.
func TestStaleOwner(t *testing.T) {
	o, g := subscribed(t)
	n := g.Add()
	o.Open(100, n)
	o.Store(100, true)
	o.Accepted(100, n)
	g.Opened(n, new(Changed))
	g.End(o.End(true, 0)[0].End, 0)
	next := NewOwner([]Listed{{Number: 100}})
	for _, f := range next.Subscribe(100, g.Subscribe(), nil) {
		g.Part(f.Part)
	}
	g.Broken()
	if m := g.Subscribe(); o.Repeats(100, m) || o.Subscribe(100, m, nil) != nil {
		t.Error("the first owner answers a gateway that was at the second one")
	}
}

// TestLossWhileResuming lets a second owner die while its reply to MethodResumed is in flight.
func TestLossWhileResuming(t *testing.T) {
	_, g := subscribed(t)
	n := g.Add()
	g.Opened(n, new(Changed))
	ownerDies := func() {
		g.Broken()
		g.Part(&Part{Lost: true, Stream: g.Subscribe().Try})
	}
	ownerDies()
	g.Resuming(n)
	ownerDies()
	g.Resumed(n, new(Changed))
	if !g.MustResume(n) {
		t.Fatal("the reply of the dead owner hides the second loss")
	}
	g.Resuming(n)
	g.Resumed(n, new(Changed))
	if g.MustResume(n) {
		t.Error("the socket is resumed without a loss")
	}
}
