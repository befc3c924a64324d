package day

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/transport"
)

type visitor traffic.Visit

func (v visitor) Visit() traffic.Visit { return traffic.Visit(v) }

func TestAGatewaysVisitsAndStatusesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, began := new(traffic.Meter), time.Now()
		k, _ := startKeeper(t, newDisk(), nil)
		l := &link{to: k, node: "n"}
		stop := run(t, func(ctx context.Context) { Forward(ctx, m, l, l.pick) })
		for i := range 300 {
			m.NoteVisit("a", 200+i, visitor{At: time.Now(), Worker: "a", Path: fmt.Sprint("/", i)})
			time.Sleep(15 * time.Millisecond)
		}
		stop()

		sum, _ := k.list(&readRequest{Query: Query{Worker: "a"}, Latest: true})
		if v := sum.Visits; len(v) != traffic.MaxVisits || v[0].Path != "/299" ||
			v[len(v)-1].Path != "/250" {
			t.Errorf("the latest are %+v", v)
		}

		sum, _ = k.list(&readRequest{Query: Query{From: SlotAt(began), Step: Slots}})
		statuses, total := sum.Rows[0].Events.Statuses, uint64(0)
		for _, n := range statuses {
			total += n
		}
		if total != 300 || len(statuses) > 27 || statuses[200] != 1 || statuses[4] != 100 {
			t.Errorf("the statuses are %v", statuses)
		}
	})
}

func TestTheQuietestWorkerLosesItsVisits(t *testing.T) {
	l := latest{}
	for i := range maxWorkers + 1 {
		l.add(slices.Values([]traffic.Visit{{Worker: fmt.Sprint(i), At: time.Unix(int64(i), 0)},
			{Worker: "0", At: time.Unix(int64(i), 1)}}))
	}
	if len(l) != maxWorkers || l["1"] != nil || len(l["0"]) != traffic.MaxVisits {
		t.Errorf("%d Workers are kept, and of the second %v", len(l), l["1"])
	}
}

func TestTheRightToCountsShowsNoVisits(t *testing.T) {
	body, _ := actor.Marshal(&readRequest{Query: Query{Step: 1}, Latest: true})
	_, err := NewKeeper().Read(t.Context(), nil, RequestRead, body)
	if _, refused := transport.Answer(err); !refused {
		t.Errorf("got %v", err)
	}
}
