package day

import (
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func wantWeek(t *testing.T, k *Keeper, from time.Time, want string) {
	t.Helper()
	synctest.Wait()
	q := Query{From: SlotAt(from), Step: Slots, Length: WeekSlots}
	sum, err := k.list(&readRequest{Query: q})
	if err != nil {
		t.Fatal(err)
	}
	if got := describe(sum.Rows); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAWeekOutlastsItsSlotsAndARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, began := newDisk(), time.Now()
		k, stop := startKeeper(t, d, nil)
		for range WeekSlots {
			k.add(&batch{Workers: oneRequest("a")})
			time.Sleep(SlotTime)
		}
		stop()

		k, _ = startKeeper(t, d, nil)
		wantRows(t, k, began, "")
		wantWeek(t, k, began,
			"a@0:288+0 a@1:288+0 a@2:288+0 a@3:288+0 a@4:288+0 a@5:288+0 a@6:288+0")
	})
}

func TestTheDayOfAnOlderNodeFillsTheWeek(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, began := newDisk(), time.Now()
		k, stop := startKeeper(t, d, nil)
		var early *disk
		for i := range 30 {
			k.add(&batch{Workers: oneRequest("a")})
			time.Sleep(SlotTime)
			if i == 3 {
				early = d.crash()
			}
		}
		stop()

		// It was rolled back within its first hour.
		maps.DeleteFunc(d.records,
			func(name string, _ []byte) bool { return strings.HasPrefix(name, hourPrefix) })
		d.records[hourPrefix+"0"] = early.records[hourPrefix+"0"]

		for range 2 { // the second start must not count them again
			k, stop = startKeeper(t, d, nil)
			wantWeek(t, k, began, "a@0:30+0")
			stop()
		}
	})
}
