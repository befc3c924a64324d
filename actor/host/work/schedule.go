package work

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/ring/util/decode"
	"github.com/ringfence/ringfence/store/shard"
)

// An object's schedules lie in one range, after MetaSchedules:
//
//	a ‖ name         the argument, if there is one
//	h                the head: their number, and their time in the due index
//	n ‖ name         the rest of the schedule
//	r ‖ name         times that have run: see MarkRun
//	t ‖ time ‖ name  empty; gives the order in which they begin

// Limits of schedules.
const (
	MaxSchedules    = 10_000
	MaxScheduleName = 256      // bytes
	MaxScheduleArg  = 64 << 10 // bytes
)

// Schedule is one schedule, without its argument.
type Schedule struct {
	Name, Method string
	When         When
	// Nonce differs between two schedules of one name. By it a run finds that its schedule was
	// replaced.
	Nonce uint64
	For   int64 // the time that the next run is for
	// Failure has no Tries after a run that ended with a result, but may have its Error.
	Failure retry.Failure
}

// Next returns when the schedule runs next.
func (s *Schedule) Next() int64 { return max(s.For, s.Failure.Retry) }

func (s *Schedule) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{format}, s.Nonce)
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(s.For)), uint64(s.When.At))
	method := s.Method
	if s.When.IsInterval() {
		method += intervalSuffix
	}
	return s.Failure.Append(appendText(appendText(appendText(b, s.When.Spec), s.When.Zone), method))
}

func decodeSchedule(name string, b []byte) (*Schedule, error) {
	d := decode.Reader{Rest: b}
	d.Format(format)
	s := &Schedule{Name: name, Nonce: d.Uint64(), For: int64(d.Uvarint())}
	s.When = When{int64(d.Uvarint()), string(d.Bytes()), string(d.Bytes())}
	s.Method, s.Failure = strings.TrimSuffix(string(d.Bytes()), intervalSuffix), retry.Read(&d)
	return s, d.End(fmt.Sprintf("the record of the schedule %.60q", name))
}

// head sums up the schedules. No schedule begins before first, but the earliest may begin later.
type head struct {
	count int
	first int64
}

func (o Object) scheduleKey(kind byte, name string) []byte {
	return append(append(o.key(shard.MetaSchedules), kind), name...)
}

func (o Object) orderKey(at int64, name string) []byte {
	return append(binary.BigEndian.AppendUint64(o.scheduleKey('t', ""), uint64(at)), name...)
}

// SchedulesKey returns a key that exists if and only if the object has schedules or marks.
func (o Object) SchedulesKey() []byte { return o.scheduleKey('h', "") }

func (o Object) head() (h head, _ error) {
	b, ok, err := o.Get(o.SchedulesKey())
	if !ok {
		return h, err
	}
	d := decode.Reader{Rest: b}
	d.Format(format)
	h = head{int(d.Uvarint()), int64(d.Uvarint())}
	return h, d.End("the head of the schedules")
}

func (o Object) moveHead(ws []shard.Write, from, to head) []shard.Write {
	if to.count == 0 {
		return o.moveEntry(append(ws, remove(o.SchedulesKey())), PartSchedules, from.first, 0)
	}
	b := binary.AppendUvarint(binary.AppendUvarint([]byte{format}, uint64(to.count)),
		uint64(to.first))
	return o.moveEntry(append(ws, put(o.SchedulesKey(), b)), PartSchedules, from.first, to.first)
}

// Schedule returns the schedule of a name, or nil.
func (o Object) Schedule(name string) (*Schedule, error) {
	b, ok, err := o.Get(o.scheduleKey('n', name))
	if !ok {
		return nil, err
	}
	return decodeSchedule(name, b)
}

// Argument returns the encoded argument of a schedule. It is empty if there is none.
func (o Object) Argument(name string) ([]byte, error) {
	b, _, err := o.Get(o.scheduleKey('a', name))
	return b, err
}

// Schedules returns all schedules in the order in which they begin.
func (o Object) Schedules() (all []*Schedule, _ error) {
	prefix := o.scheduleKey('n', "")
	ws, err := o.List(prefix, shard.PrefixEnd(prefix), 0)
	for i := 0; i < len(ws) && err == nil; i++ {
		var s *Schedule
		s, err = decodeSchedule(string(ws[i].Key[len(prefix):]), ws[i].Value)
		all = append(all, s)
	}
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b *Schedule) int {
		return cmp.Or(cmp.Compare(a.Next(), b.Next()), cmp.Compare(a.Name, b.Name))
	})
	return all, nil
}

// Unschedule returns the writes that remove a schedule, if it exists.
func (o Object) Unschedule(name string) ([]shard.Write, error) {
	old, err := o.Schedule(name)
	if old == nil || err != nil {
		return nil, err
	}
	return o.replace(old, nil, false)
}

// replace returns the writes that put next in the place of old. One of them may be nil. If exact is
// false, the head may stay too early. That saves a scan, whose cost grows with the event's writes.
func (o Object) replace(old, next *Schedule, exact bool) (ws []shard.Write, _ error) {
	from, err := o.head()
	if err != nil {
		return nil, err
	}
	to := from
	if old != nil {
		to.count--
		if next == nil || next.Next() != old.Next() {
			ws = append(ws, remove(o.orderKey(old.Next(), old.Name)))
		}
		if exact && to.count > 0 {
			if _, to.first, err = o.earliest(from, 2, func(n string) bool {
				return n == old.Name
			}); err != nil {
				return nil, err
			}
		}
	}
	if next == nil {
		ws = append(ws, remove(o.scheduleKey('n', old.Name)))
		if arg, err := o.Argument(old.Name); err != nil {
			return nil, err
		} else if len(arg) > 0 {
			ws = append(ws, remove(o.scheduleKey('a', old.Name)))
		}
		return o.moveHead(ws, from, to), nil
	}
	if to.count++; to.count > MaxSchedules {
		if marked, err := o.countMarked(); err != nil {
			return nil, err
		} else if to.count-min(marked, 1) > MaxSchedules { // without the anchor
			return nil, o.refuse("cannot schedule %.60q: the object has 10,000 schedules, which "+
				"is the limit; spread them over more objects", next.Name)
		}
	}
	if to.count == 1 || next.Next() < to.first {
		to.first = next.Next()
	}
	ws = append(ws, put(o.scheduleKey('n', next.Name), next.encode()),
		put(o.orderKey(next.Next(), next.Name), nil))
	return o.moveHead(ws, from, to), nil
}

// earliest returns the first of the first limit schedules that skip does not refuse, or the time 0.
func (o Object) earliest(h head, limit int, skip func(string) bool) (string, int64, error) {
	prefix := o.scheduleKey('t', "")
	ws, err := o.List(o.orderKey(h.first, ""), shard.PrefixEnd(prefix), limit)
	for _, w := range ws {
		d := decode.Reader{Rest: w.Key[len(prefix):]}
		if at, name := int64(d.Uint64()), string(d.Rest); !skip(name) {
			return name, at, err
		}
	}
	return "", 0, err
}

// fewSchedules is how many schedules are removed key by key. Each removal of a range slows all
// reads of the node until Pebble has compacted it.
const fewSchedules = 8

func (o Object) clearSchedules() ([]shard.Write, error) {
	h, err := o.head()
	if err != nil || h.count == 0 {
		return nil, err
	}
	prefix := o.key(shard.MetaSchedules)
	ws := []shard.Write{{Key: prefix, End: shard.PrefixEnd(prefix), Delete: true}}
	if h.count <= fewSchedules {
		if ws, err = o.List(prefix, ws[0].End, 0); err != nil {
			return nil, err
		}
		for i := range ws {
			ws[i] = remove(ws[i].Key)
		}
	}
	return o.moveEntry(ws, PartSchedules, h.first, 0), nil
}
