package work

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// full returns a shard whose object has a record of each kind.
func full() state {
	s := expiredReceiver()
	o := s.object()
	s.apply(o.SetSchedule(Schedule{Name: "a", Method: "M", When: When{At: 5}}, []byte{1}, 0))
	s.apply(o.SetSchedule(Schedule{Name: "b", Method: "M", When: When{Spec: "0 8 * * *"}}, nil, 0))
	s.apply(o.MarkRun("b", 7))
	s.apply(o.SetExpiry(9))
	s.apply(o.SetIndex(IndexEntry{"i", []byte{3, 'x'}, []byte{1}}))
	return s
}

// readAll puts b in the place of each record in turn. No decision may panic or hang.
func readAll(_ *testing.T, b []byte) {
	DecodeBy(b)
	ParseEntry(b)
	s := full()
	for key, good := range s {
		s[key] = b
		o := s.object()
		_, _ = o.Schedules()
		_, _ = o.Removal()
		_, _ = o.PullIn(1)
		_, _ = o.MarkRun("b", 8)
		_, _ = o.Expired(10)
		_, _ = o.SweepReceipts(10)
		_, _ = o.Unschedule("a")
		_, _ = o.SetIndex(IndexEntry{Index: "i"})
		for _, running := range [][]string{nil, {"a"}} {
			if turn, _ := o.Turn(1e9, running, true); turn.Run != nil {
				_, _, _ = o.Ran(turn.Run, End{Now: 1e9})
			}
		}
		s[key] = good
	}
}

func FuzzRecords(f *testing.F) {
	for _, b := range full() {
		f.Add(b)
	}
	f.Fuzz(readAll)
}

// checkCron checks that the times of a line that is accepted only grow.
func checkCron(t *testing.T, spec string) {
	c, err := When{Spec: spec, Zone: "Australia/Lord_Howe"}.parse()
	if err != nil {
		return
	}
	const now = 1_800_000_000_000
	if at := c.after(now); at != 0 && (at <= now || c.latest(at, at+1) != at) {
		t.Fatalf("%q runs at %d after %d", spec, at, int64(now))
	}
}

var cronLines = []string{"0 8 * * 1-5", "*/15 0-6/2 1,15 jan-mar sun", "@daily", "59 23 29 2 7"}

func FuzzCron(f *testing.F) {
	for _, spec := range cronLines {
		f.Add(spec)
	}
	f.Fuzz(checkCron)
}

func TestDamagedRecordsAndLines(t *testing.T) {
	slowtest.Only(t)
	rng, s := rand.New(rand.NewPCG(1, 48)), full()
	for _, key := range slices.Sorted(maps.Keys(s)) {
		for i := 0; i < 30 && len(s[key]) > 0; i++ {
			b := slices.Clone(s[key])
			b[rng.IntN(len(b))] = byte(rng.Uint32())
			readAll(t, b)
			readAll(t, b[:rng.IntN(len(b))])
		}
	}
	const letters = "0123456789*/,-?#@ LWH"
	for range 500 {
		b := []byte(cronLines[rng.IntN(len(cronLines))])
		for range 1 + rng.IntN(2) {
			b[rng.IntN(len(b))] = letters[rng.IntN(len(letters))]
		}
		checkCron(t, string(b))
	}
}
