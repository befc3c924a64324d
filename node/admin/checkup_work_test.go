package admin

import (
	"testing"

	"github.com/ringfence/ringfence/actor/host/tail"
)

func TestRetriesMakeNoObjectHot(t *testing.T) {
	var records []*tail.Record
	for range hotCalls {
		records = append(records,
			&tail.Record{Class: "A", Key: "slow", Kind: "message", Outcome: tail.Overloaded, Retried: true},
			&tail.Record{Class: "A", Key: "hot", Kind: "call", Outcome: tail.Overloaded})
	}
	if got := hot(records); len(got) != 1 || got[0].Object != "A/hot" {
		t.Errorf("%+v", got)
	}
}
