package alarm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/script"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/ring/util/turns"
	"github.com/ringfence/ringfence/store/shard"
)

// TestAlarmScripts plays testdata/*.txt. A line is a call of the Schedule. The lines below it that
// begin with two spaces are what it returns.
func TestAlarmScripts(t *testing.T) { script.Play(t, "testdata/*.txt", playAlarms) }

var scriptLimits = Limits{Window: 4, Low: 2, Recent: 2, Running: 3, Slow: 1000, Unknown: 60_000,
	Rescan: 1000}

func playAlarms(_ *testing.T, text string) string {
	a := NewSchedule(scriptLimits)
	where := map[string]ring.ShardID{}
	var out strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		if strings.HasPrefix(line, "  ") {
			continue
		}
		fmt.Fprintln(&out, line)
		if line == "" || line[0] == '#' {
			continue
		}
		f := strings.Fields(line)
		if f[0] == "next" {
			for more := true; more; {
				s := a.Next(milli(f[1]))
				more = s.Act == Deliver
				where[s.ID.Key] = s.Shard
				fmt.Fprintln(&out, "  "+s.String())
			}
			continue
		}
		alarmCommand(a, f, where)
	}
	return out.String()
}

func (s Step) String() string {
	switch s.Act {
	case Deliver:
		return fmt.Sprintf("deliver %s of shard %d, due %d", s.ID.Key, s.Shard, s.At)
	case Scan:
		from := "the start"
		if at, _, key, ok := shard.ParseAlarmKey(s.From); ok {
			from = fmt.Sprint(at, " ", key)
		}
		return fmt.Sprintf("scan shard %d from %s", s.Shard, from)
	}
	if s.Until == 0 {
		return "wait"
	}
	return fmt.Sprintf("wait until %d", s.Until)
}

func scriptID(key string) actor.ID { return actor.ID{Class: "C", Key: key} }

func alarmCommand(a *Schedule, f []string, where map[string]ring.ShardID) {
	const token = 7
	option := func(name string) int64 {
		if i := slices.Index(f, name); i >= 0 {
			return milli(f[i+1])
		}
		return 0
	}
	if f[0] == "done" {
		v := map[string]Result{"settled": Settled, "failed": Failed, "refused": Refused,
			"unknown": Unknown}[f[2]]
		a.Done(where[f[1]], token, scriptID(f[1]), v, option("stored"), option("at"), 0)
		return
	}
	s := ring.ShardID(milli(f[1]))
	switch f[0] {
	case "open":
		a.Open(s, token, false)
	case "close":
		a.Close(s, token)
	case "pause", "resume":
		a.Pause(s, token, f[0] == "pause")
	case "change":
		at := milli(f[2][1:])
		a.Change(s, token, []Change{{Gone: f[2][0] == '-', Entry: Entry{at, scriptID(f[3])}}})
	case "notscanned":
		a.ScanFailed(s, token, option("at"))
	case "scanned":
		var found []Entry
		var next []byte
		for i := 2; i < len(f); i += 2 {
			if f[i] == "next" {
				next = Entry{milli(f[i+1]), scriptID(f[i+2])}.key()
				break
			}
			found = append(found, Entry{milli(f[i]), scriptID(f[i+1])})
		}
		a.Scanned(s, token, found, next)
	default:
		panic(f[0])
	}
}

func milli(s string) int64 {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		panic(err)
	}
	return n
}

// alarmModel knows everything of which the Schedule knows a part: the index of one shard, and what
// became of its alarms.
type alarmModel struct {
	t        *testing.T
	rng      *rand.Rand
	a        *Schedule
	now      int64
	shard    ring.ShardID
	index    map[actor.ID]int64
	flying   map[actor.ID]int64 // start of each delivery in progress
	late     map[actor.ID]int64 // alarms that need not fire before this time
	classes  int
	paused   bool
	scanning bool
	blind    int64 // until then, the Schedule cannot know what is beyond its horizon
	from     []byte
	limit    int
	snapshot []Entry
}

func (m *alarmModel) object(i int) actor.ID {
	return actor.ID{Class: strconv.Itoa(i % m.classes), Key: strconv.Itoa(i)}
}

// sorted returns the index in order.
func (m *alarmModel) sorted() (all []Entry) {
	for id, at := range m.index {
		all = append(all, Entry{at, id})
	}
	slices.SortFunc(all, Entry.compare)
	return all
}

// change applies a batch that sets or deletes an alarm.
func (m *alarmModel) change(id actor.ID, at int64) {
	var c []Change
	if old := m.index[id]; old != 0 && old != at {
		c = append(c, Change{Gone: true, Entry: Entry{old, id}})
	}
	delete(m.index, id)
	if at != 0 {
		m.index[id] = at
		c = append(c, Change{Entry: Entry{at, id}})
	}
	if m.rng.IntN(2) == 0 {
		slices.Reverse(c)
	}
	delete(m.late, id)
	m.a.Change(m.shard, 1, c)
}

func (m *alarmModel) scanned() {
	var found []Entry
	var next []byte
	for _, i := range m.snapshot {
		if bytes.Compare(i.key(), m.from) < 0 {
			continue
		}
		if len(found) == m.limit {
			next = i.key()
			break
		}
		found = append(found, i)
	}
	m.scanning = false
	m.a.Scanned(m.shard, 1, found, next)
}

// poll does what the Schedule wants until it waits, and checks that no due alarm waits with it.
func (m *alarmModel) poll() {
	for {
		s := m.a.Next(m.now)
		switch s.Act {
		case Deliver:
			switch _, twice := m.flying[s.ID]; {
			case twice:
				m.t.Fatalf("%v is delivered twice at once", s.ID)
			case s.At > m.now:
				m.t.Fatalf("%v is delivered early", s.ID)
			case m.paused:
				m.t.Fatal("a delivery while paused")
			}
			m.flying[s.ID] = m.now
		case Scan:
			if m.scanning || m.paused {
				m.t.Fatal("two scans at once, or one while paused")
			}
			m.scanning, m.from, m.limit = true, s.From, s.Limit
			m.snapshot = m.sorted() // a scan reads a snapshot, taken after the scan was asked for
		default:
			m.idle(s.Until)
			return
		}
	}
}

func (m *alarmModel) idle(until int64) {
	l, allFresh := m.a.limits, 0
	fresh, running := map[string]int{}, map[string]int{}
	for id, since := range m.flying {
		running[id.Class]++
		if since+l.Slow > m.now {
			fresh[id.Class]++
			allFresh++
		}
		if fresh[id.Class] > l.Recent || running[id.Class] > l.Running {
			m.t.Fatalf("deliveries at once: %v, of which are fresh: %v", running, fresh)
		}
	}
	if until != 0 && until <= m.now {
		m.t.Fatalf("waits until %d, at %d", until, m.now)
	}
	if m.scanning || m.paused {
		return
	}
	for id, at := range m.index {
		if _, ok := m.flying[id]; ok || !turns.HasRoom(fresh[id.Class], allFresh, l.Recent) ||
			!turns.HasRoom(running[id.Class], len(m.flying), l.Running) {
			continue
		}
		if at = max(at, m.late[id], m.blind); at <= m.now || until == 0 || until > at {
			m.t.Fatalf("at %d: %v is due at %d, but the machine waits until %d", m.now, id, at,
				until)
		}
	}
}

// land ends one delivery as a handler could: the alarm is done, set again, or nothing was stored.
func (m *alarmModel) land() {
	ids := slices.SortedFunc(func(yield func(actor.ID) bool) {
		for id := range m.flying {
			if !yield(id) {
				return
			}
		}
	}, func(a, b actor.ID) int { return strings.Compare(a.Key, b.Key) })
	if len(ids) == 0 {
		return
	}
	id := ids[m.rng.IntN(len(ids))]
	v, stored := Settled, int64(0)
	at, ok := m.index[id]
	switch x := m.rng.IntN(10); {
	case !ok: // deleted during the delivery, which found nothing
	case at > m.now: // moved to another time during the delivery
		stored = at
	case x == 0:
		v = Failed
	case x == 1:
		v = Refused
	case x == 2:
		v = Unknown
	case x == 3:
		m.change(id, m.now+m.rng.Int64N(3000))
	default:
		m.change(id, 0)
	}
	delete(m.flying, id)
	full := len(m.a.find(m.shard, 1).queueOf(id).late) >= m.a.limits.Window
	m.a.Done(m.shard, 1, id, v, stored, m.now, m.rng.Float64())
	switch v {
	case Failed:
		m.late[id] = m.now + 64_000*5/4
	case Refused:
		m.late[id] = m.now + 100
	}
	if v == Unknown || v == Refused && full { // left out until the index is scanned again
		m.late[id] = m.now + m.a.limits.Unknown
	}
}

func (m *alarmModel) step() {
	id := m.object(m.rng.IntN(60))
	switch x := m.rng.IntN(20); {
	case x < 7:
		m.change(id, m.now+1+m.rng.Int64N(20_000))
	case x < 9:
		m.change(id, max(1, m.now-m.rng.Int64N(5000)))
	case x < 10:
		m.change(id, 0)
	case x < 14:
		m.land()
	case x < 16 && m.scanning:
		m.scanned()
	case x < 17 && m.scanning:
		m.scanning = false
		m.a.ScanFailed(m.shard, 1, m.now)
		m.blind = m.now + m.a.limits.Rescan
	case x == 17:
		m.paused = !m.paused
		m.a.Pause(m.shard, 1, m.paused)
	default:
		m.now += m.rng.Int64N(2000)
	}
}

// TestAlarmsAgainstModel drives a Schedule with random changes, slow and failing scans, and
// deliveries that end in every way. The Schedule must never sleep past an alarm in the index,
// deliver one early or twice at once, or deliver too many. In the end all alarms have been
// delivered.
func TestAlarmsAgainstModel(t *testing.T) {
	seeds := slowtest.Pick(100, 400)
	for seed := range seeds {
		m := &alarmModel{t: t, rng: rand.New(rand.NewPCG(uint64(seed), 7)), now: 100_000, shard: 3,
			index: map[actor.ID]int64{}, flying: map[actor.ID]int64{},
			late: map[actor.ID]int64{}, classes: 1 + seed%3}
		limits := scriptLimits
		limits.Window, limits.Low, limits.Running = 4+seed%20, 1+seed%4, 3+seed%5
		m.a = NewSchedule(limits)
		for i := range seed % 80 {
			m.index[m.object(i)] = m.now - 3000 + m.rng.Int64N(6000)
		}
		m.a.Open(m.shard, 1, false)
		for range 600 {
			m.poll()
			m.step()
		}
		m.finish(seed)
	}
}

// finish makes no more changes but those of deliveries, until no alarm is left.
func (m *alarmModel) finish(seed int) {
	m.a.Pause(m.shard, 1, false)
	m.paused = false
	for i := 0; len(m.index) > 0 || len(m.flying) > 0; i++ {
		m.poll()
		if m.scanning {
			m.scanned()
		}
		for range 5 {
			m.land()
		}
		m.now += 1000
		if i > 20_000 {
			m.t.Fatalf("seed %d: left are %v", seed, m.sorted())
		}
	}
	m.poll()
	if m.scanning {
		m.scanned()
	}
	if m.a.running != 0 || len(m.a.recent) != 0 {
		m.t.Fatalf("seed %d: %d deliveries are not forgotten, %d of them fresh", seed, m.a.running,
			len(m.a.recent))
	}
}

func TestAlarmRecord(t *testing.T) {
	for _, r := range []Record{NewRecord(1), NewRecord(1 << 60), {Scheduled: 5, Due: 7, Failures: 6,
		uncounted: 1 << 31, backoff: 9}} {
		if got, ok := DecodeRecord(r.Encode()); !ok || got != r {
			t.Errorf("%+v came back as %+v, %v", r, got, ok)
		}
	}
	good := (&Record{Scheduled: 5, Due: 7}).Encode()
	for _, b := range [][]byte{nil, good[:5], append(slices.Clone(good), 0), (&Record{}).Encode(),
		(&Record{Scheduled: -1, Due: 1}).Encode(),
		(&Record{Scheduled: 1, Due: 1, Failures: 7}).Encode(),
		(&Record{Scheduled: 1, Due: 1, backoff: 10}).Encode()} {
		if r, ok := DecodeRecord(b); ok {
			t.Errorf("%x was read as %+v", b, r)
		}
	}
}

func TestAlarmBackoff(t *testing.T) {
	r := NewRecord(50)
	fail := func(byClass bool, jitter float64, delay int64) {
		t.Helper()
		next, ok := r.AfterFailure(1000, byClass, jitter)
		if !ok || next.Due != 1000+delay || next.Scheduled != 50 {
			t.Fatalf("after %+v: %+v, %v; want it in %d ms", r, next, ok, delay)
		}
		r = next
	}
	fail(true, 0, 2000)
	fail(true, 0.5, 4500)
	for _, d := range []int64{8, 16, 32, 64, 128, 256, 512, 1024, 1024, 1024} {
		fail(false, 0, d*1000)
	}
	if r.Failures != 2 || !r.IsRetry() {
		t.Fatalf("%+v", r)
	}
	// After the class fails, the delay begins again with 2 s. The failures that count go on being
	// counted.
	for _, d := range []int64{2, 4, 8, 16} {
		fail(true, 0, d*1000)
	}
	fail(false, 0.999, 32_000+7992)
	if r.Failures != 6 {
		t.Fatalf("%+v", r)
	}
	if _, ok := r.AfterFailure(1000, true, 0); ok {
		t.Error("a seventh retry")
	}
	r.uncounted = ^uint32(0)
	if next, ok := r.AfterFailure(0, false, 0); !ok || next.uncounted != ^uint32(0) {
		t.Errorf("%+v, %v", next, ok)
	}
}

func FuzzDecodeAlarm(f *testing.F) {
	f.Add((&Record{Scheduled: 5, Due: 7, Failures: 3, uncounted: 2, backoff: 4}).Encode())
	f.Add(new(NewRecord(5).SetAside(9, "down")).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, ok := DecodeRecord(b); ok && !bytes.Equal(r.Encode(), b) {
			t.Fatalf("%x came back as %x", b, r.Encode())
		}
	})
}
