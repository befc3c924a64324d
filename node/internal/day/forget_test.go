package day

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/traffic"
)

func TestForgetDropsAllTrafficOfOneWorker(t *testing.T) {
	k := NewKeeper()
	k.open = true
	from := SlotAt(time.Now()) - HourSlots
	k.add(&batch{Workers: map[string]Events{"pr": {}, "shop": {}},
		Visits: []traffic.Visit{{Worker: "pr"}, {Worker: "shop"}}})
	clear(k.day.unsaved)
	clear(k.week.unsaved)

	k.Forget("pr")
	for _, l := range []*ledger{k.day, k.week} {
		rows := l.slots.list(Query{From: from, Step: 1})
		if len(rows) != 1 || rows[0].Worker != "shop" || len(l.unsaved) != 1 {
			t.Errorf("%s has %v, and will save %v", l.prefix, rows, l.unsaved)
		}
	}
	if len(k.latest) != 1 || k.latest["shop"] == nil {
		t.Errorf("the visits are %v", k.latest)
	}
}
