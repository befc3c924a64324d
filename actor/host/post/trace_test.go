package post

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

func TestTracedMessagesKeepTheStoredFormat(t *testing.T) {
	id := actor.ID{Class: "A", Key: "a"}
	for _, m := range []Message{{}, {ReplyTo: "Done", Tag: tracePrefix + "mine"}} {
		m.To, m.Method, m.Arg = id, "Do", []byte{1}
		plain := m.Writes(id, 0)
		m.Trace = "context"
		traced := m.Writes(id, 0)
		record := StripTraces(traced)[0].Value
		if got, err := DecodeMessage(traced[0].Value); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%+v reads as %+v, %v", m, got, err)
		}
		if !bytes.Equal(traced[1].Value, plain[1].Value) || record[0] != format {
			t.Errorf("%+v is stored as %q and %q", m, record, traced[1].Value)
		}
		trace, _ := cutTrace(traced[0].Value)
		d := Delivery{item: &item{trace: string(trace)}}
		if e, err := d.Envelope(record); err != nil || !reflect.DeepEqual(e.Message, m) {
			t.Errorf("the receiver gets %+v, %v", e, err)
		}
	}
}
