package session

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestOutboxKeepsItsOrder(t *testing.T) {
	random, shut := rand.New(rand.NewPCG(1, 2)), errors.New("shut")
	var o Outbox[int]
	var open, sent []int
	for next := 0; next < 500 || len(open) > 0; {
		if next < 500 && (len(open) == 0 || random.IntN(2) == 0) {
			open = append(open, o.Add(next))
			next++
			continue
		}
		i := random.IntN(len(open))
		o.Pass(open[i], map[bool]error{true: shut}[open[i]%7 == 0], func(m int, err error) {
			sent = append(sent, m)
			if (err != nil) != (m%7 == 0) {
				t.Errorf("message %d has the error %v", m, err)
			}
		})
		open = slices.Delete(open, i, i+1)
	}
	if len(sent) != 500 || !slices.IsSorted(sent) {
		t.Errorf("got %v", sent)
	}
}

func TestQueueDeliversEachMessageOnceOverLostReplies(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	var q Queue[int]
	var got []int
	for put := 0; len(got) < 300; {
		for range min(random.IntN(4), 300-put) {
			put++
			q.Put(put, 1+random.IntN(20))
		}
		q.Ack(len(got))
		messages := q.Take(16)
		if random.IntN(3) > 0 {
			got = append(got, messages...)
		}
	}
	if !slices.IsSorted(got) || len(slices.Compact(got)) != 300 || !q.IsTaken() {
		t.Errorf("got %v", got)
	}
	q.Put(301, 1)
	q.Ack(1000)
	if q.Acked() != 300 {
		t.Errorf("a message that nobody has seen is acknowledged: %d", q.Acked())
	}
}

func TestAStubIsReleasedOnceAfterItsLastCall(t *testing.T) {
	u := NewUses(2)
	u.Begin(0)
	u.Begin(0)
	got := []bool{u.Dispose(0), u.End(0), u.End(0), u.Dispose(0), u.IsReleased(), u.Dispose(1),
		u.IsReleased()}
	if !slices.Equal(got, []bool{false, false, true, false, false, true, true}) {
		t.Errorf("got %v", got)
	}
}
