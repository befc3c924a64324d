package claim

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/host/limit"
)

func (q *Queue) add(bytes uint64) *Claim {
	c := new(Claim)
	q.Wait(c, bytes, 0, 0)
	return c
}

func (q *Queue) want(t *testing.T, c *Claim, fits bool, now time.Duration, want Verdict) {
	t.Helper()
	if got := q.Judge(c, Room{Fits: fits}, now); got != want {
		t.Fatalf("verdict %d on %+v, want %d", got, *c, want)
	}
}

func TestOnlyTheLargestEventGivesUp(t *testing.T) {
	var q Queue
	small := q.add(10)
	large := q.add(90)
	q.want(t, small, false, 0, KeepWaiting)
	q.want(t, large, false, 0, GiveUp)

	q.Release(large, 0)
	q.want(t, small, false, 0, KeepWaiting) // it has measured before the file was closed
	q.want(t, small, true, Poll, Store)
}

func TestInterruptedEventGivesUpLast(t *testing.T) {
	var q Queue
	begun := q.add(90)
	q.want(t, begun, true, 0, Store)
	begun.NoteStored(30)
	q.Wait(begun, 90, 0, 0)
	q.want(t, begun, false, Poll, KeepWaiting)

	other := q.add(10)
	q.want(t, begun, false, cleanupTime, KeepWaiting)
	q.want(t, other, false, cleanupTime, GiveUp)
	q.Release(other, cleanupTime)
	q.want(t, begun, false, cleanupTime+noticeTime, GiveUp)
}

func TestEveryWaitEnds(t *testing.T) {
	var q Queue
	q.Grow(new(Claim), limit.Disk{}, 0, 90)
	c := q.add(10)
	q.want(t, c, false, 0, KeepWaiting)
	q.want(t, c, false, cleanupTime, GiveUp)

	q.want(t, q.add(10), true, 0, Store)
	q.want(t, c, true, maxWait-1, KeepWaiting)
	q.want(t, c, false, maxWait, GiveUp)
	q.want(t, c, true, maxWait, Store)
}

func TestFileLeavesTheRoomOfAStoringEvent(t *testing.T) {
	var q Queue
	c := q.add(40)
	q.want(t, c, true, 0, Store)

	disk := limit.Disk{Free: 100, Reserve: 20}
	if q.Grow(new(Claim), disk, 10, 1) {
		t.Error("the file has taken claimed space")
	}
	c.NoteStored(40)
	if !q.Grow(new(Claim), disk, 10, 1) {
		t.Error("stored parts are counted twice")
	}
}
