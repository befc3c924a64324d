package subscription

import (
	"bytes"
	"testing"

	"github.com/ringfence/ringfence/actor/codec"
)

// keptFields is an attachment of actor/workers/js, with a field of a later release.
func keptFields() map[string]any {
	return map[string]any{"h": true, "a": []byte{0, 255}, "later": "x",
		"s": map[string]any{"a": true, "q": "ping", "r": "pong"}}
}

// newPinged returns both sides of subscription 100, whose socket 1 was answered at the time 5000.
func newPinged(t *testing.T) (*Gateway, *Owner) {
	attachment, err := codec.Marshal(keptFields())
	if err != nil {
		t.Fatal(err)
	}

	g, o := NewGateway("Room", "a", 2, 100), NewOwner([]Listed{{Number: 100}})
	g.Opened(g.Add(), &Changed{Version: 1, Attachment: attachment})
	g.Part(o.Subscribe(100, g.Subscribe(), nil)[0].Part)
	if a := g.Answer(1, []byte("ping"), 5000); a == nil || string(a.Data) != "pong" {
		t.Fatalf("the response is %+v", a)
	}
	return g, o
}

func wantStamped(t *testing.T, attachment []byte) {
	t.Helper()
	fields := keptFields()
	fields["t"] = int64(5000)

	if want, err := codec.Marshal(fields); err != nil || !bytes.Equal(attachment, want) {
		t.Errorf("the attachment is %q, want %q, %v", attachment, want, err)
	}
}

func TestNextOwnerGetsTheTimeWithTheSocket(t *testing.T) {
	g, _ := newPinged(t)
	wantStamped(t, g.Subscribe().Sockets[0].Attachment)
}

func TestReportOutlastsAFullBufferAndABrokenConnection(t *testing.T) {
	g, o := newPinged(t)
	for range 2 {
		if g.Report(5000, func(*Seen) bool { return false }) {
			t.Fatal("a report that was not sent counts as done")
		}
	}
	g.Report(5000, func(*Seen) bool { return true })
	g.Broken()

	g.Part(o.Subscribe(100, g.Subscribe(), nil)[0].Part)
	g.Report(9000, func(m *Seen) bool {
		o.NoteReport(100, m, 9010)
		return true
	})
	wantStamped(t, o.Silent(2)[0].Attachment)
}

func TestSlowClockMakesNoSocketSilent(t *testing.T) {
	_, o := newPinged(t)
	o.NoteReport(100, &Seen{Socket: 1, Answered: 5000, Clock: 5100}, 65100)
	o.NoteAnswer(100, 1, 5000)
	if at := o.Answered(100, 1); at != 65000 {
		t.Errorf("answered at %d, want 65000", at)
	}
}
