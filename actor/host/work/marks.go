package work

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/ring/util/decode"
	"github.com/ringfence/ringfence/store/shard"
)

// A mark says that the schedule of a name has run for a time. It outlasts the schedule.
//
// Marks lie in the range of the schedules. All of them together count as one schedule, the anchor,
// which has no name and never falls due. So the head exists while they do, and whatever removes,
// rewinds or restores schedules does the same to marks.

const (
	maxMarked = 10_000 // names with marks; a further one pushes out the first by name
	maxMarks  = 8      // of one name; the older ones matter when a release is rolled back
)

// anchorKey holds the number of names with marks.
func (o Object) anchorKey() []byte { return o.orderKey(never, "") }

func (o Object) countMarked() (int, error) {
	b, _, err := o.Get(o.anchorKey())
	n, _ := binary.Uvarint(b)
	return int(n), err
}

// readMarks returns the marked times of a name, the oldest mark first.
func (o Object) readMarks(name string) (times []int64, _ error) {
	b, ok, err := o.Get(o.scheduleKey('r', name))
	if !ok {
		return nil, err
	}
	d := decode.Reader{Rest: b}
	d.Format(format)
	for len(times) == 0 || len(d.Rest) > 0 && len(times) < maxMarks {
		times = append(times, int64(d.Uvarint()))
	}
	return times, d.End(fmt.Sprintf("the past runs of the schedule %.60q", name))
}

func (o Object) hasRun(name string, at int64) (bool, error) {
	times, err := o.readMarks(name)
	return slices.Contains(times, at), err
}

// MarkRun returns the writes that remember that the schedule of a name has run for a time.
func (o Object) MarkRun(name string, at int64) ([]shard.Write, error) {
	times, err := o.readMarks(name)
	if err != nil || slices.Contains(times, at) {
		return nil, err
	}
	b := []byte{format}
	for _, t := range append(times[max(0, len(times)+1-maxMarks):], at) {
		b = binary.AppendUvarint(b, uint64(t))
	}
	ws := []shard.Write{put(o.scheduleKey('r', name), b)}
	n, err := o.countMarked()
	if err != nil || len(times) > 0 {
		return ws, err
	}
	if n >= maxMarked {
		prefix := o.scheduleKey('r', "")
		first, err := o.List(prefix, shard.PrefixEnd(prefix), 1)
		for _, w := range first {
			ws = append(ws, remove(w.Key))
		}
		return ws, err
	}
	ws = append(ws, put(o.anchorKey(), binary.AppendUvarint(nil, uint64(n+1))))
	if n > 0 {
		return ws, nil
	}
	from, err := o.head()
	to := head{from.count + 1, never}
	if from.count > 0 {
		to.first = min(from.first, never)
	}
	return o.moveHead(ws, from, to), err
}

// MarkWith returns the writes of a change to run, a declared one-time schedule whose method has
// begun, and adds its mark. So whichever batch ends, replaces or removes run has the mark too.
// After DeleteAll there is no run to change, and nothing is left behind.
func (o Object) MarkWith(run *Schedule,
	change func(Object) ([]shard.Write, error)) ([]shard.Write, error) {
	ws, err := change(o)
	if err != nil || len(ws) == 0 {
		return nil, err
	}
	d := draft{o.Reader, map[string]shard.Write{}}
	o.Reader = d
	_ = d.add(ws, nil)
	// A run that only waits for its retry gets no mark, so that a release can still correct it.
	if s, err := o.Schedule(run.Name); err != nil || s != nil && s.Nonce == run.Nonce {
		return ws, err
	}
	err = d.add(o.MarkRun(run.Name, run.When.At))
	return d.sortedWrites(), err
}

// importMarks adds the marks of p to d, which o reads.
func (o Object) importMarks(d draft, p *Planned) error {
	n, err := o.countMarked()
	if err == nil && (n >= maxMarked || len(p.Ran) > maxMarks || p.Name == "" ||
		len(p.Name) > MaxScheduleName) {
		return o.refuse("cannot store the past runs of %.60q: want at most %d names of 1 to %d "+
			"bytes, each with at most %d times", p.Name, maxMarked, MaxScheduleName, maxMarks)
	}
	for i := 0; i < len(p.Ran) && err == nil; i++ {
		err = d.add(o.MarkRun(p.Name, p.Ran[i]))
	}
	return err
}

// marksCursor begins the cursors of marks. It sorts after the name of every schedule.
var marksCursor = strings.Repeat("\xff", MaxScheduleName+1)

// Cursor returns where EachSchedule must begin so that p comes first.
func (p *Planned) Cursor() string {
	if len(p.Ran) > 0 {
		return marksCursor + p.Name
	}
	return p.Name
}

// eachMarked is the second half of EachSchedule.
func (o Object) eachMarked(cursor string, fn func(Planned) bool) error {
	from, ok := strings.CutPrefix(cursor, marksCursor)
	if !ok {
		from = ""
	}
	prefix := o.scheduleKey('r', "")
	ws, err := o.List(o.scheduleKey('r', from), shard.PrefixEnd(prefix), 0)
	for i := 0; i < len(ws) && err == nil; i++ {
		p := Planned{Schedule: Schedule{Name: string(ws[i].Key[len(prefix):])}}
		if p.Ran, err = o.readMarks(p.Name); err == nil && !fn(p) {
			break
		}
	}
	return err
}
