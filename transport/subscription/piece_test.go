package subscription

import (
	"bytes"
	"testing"

	"github.com/ringfence/ringfence/transport"
)

// A message above transport.MaxMessage arrives whole or not at all, and spoils no other.
func TestLargeMessageTravelsInPieces(t *testing.T) {
	o, g := subscribed(t)
	n := g.Add()
	o.Open(100, n)
	o.Store(100, true)
	o.Accepted(100, n)
	g.Opened(n, new(Changed))
	receive := func(frames []Frame) (got [][]byte) {
		for _, f := range frames {
			var p Part
			if err := transport.DecodePart(transport.AppendPart(nil, f.Part), &p); err != nil {
				t.Fatal(err)
			}
			do, _ := g.Part(&p)
			for _, d := range do {
				got = append(got, d.Data)
			}
		}
		return got
	}
	text := func(data []byte) Action {
		return Action{Kind: SendText, Sockets: []uint64{n}, Data: data}
	}
	large, small := bytes.Repeat([]byte("abc"), transport.MaxMessage), []byte("small")

	frames := o.Emit(100, []Action{text(small), text(large), text(small)})
	got := receive(frames[:2])
	g.Broken() // the same owner goes on in the middle of the message
	got = append(got, receive(o.Subscribe(100, g.Subscribe(), nil))...)
	if len(got) != 3 || !bytes.Equal(got[1], large) || !bytes.Equal(got[2], small) {
		t.Errorf("after a broken connection: %.10q", got)
	}

	got = receive(o.Emit(100, []Action{text(large)})[:2])
	g.Broken()
	o = NewOwner([]Listed{{Number: 100}})
	got = append(got, receive(o.Subscribe(100, g.Subscribe(), nil))...)
	got = append(got, receive(o.Emit(100, []Action{text(small)}))...)
	if len(got) != 1 || !bytes.Equal(got[0], small) {
		t.Errorf("after the owner's death: %.10q", got)
	}
}
