package work

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/store/shard"
)

// Contents is what one part of an export has of an object's work.
type Contents struct {
	Schedules []Planned
	Messages  []post.Message // in order; their Origin does not count
	Hashes    []Hashed
	Expiry    int64        // only in the first part
	Indexes   []IndexEntry // likewise

	More bool // a later part has schedules, messages or hashes
	// SchedulesBefore and MessagesBefore count those of the earlier parts.
	SchedulesBefore, MessagesBefore int

	// Dormant: the object sees these schedules and this expiry, but they never fall due. Unlike a
	// hold, that does not extend to those that the object sets later.
	Dormant bool
}

// Planned is a schedule with its argument, or else the marks of a name.
type Planned struct {
	Schedule
	Arg []byte
	Ran []int64 // see MarkRun; with these, only Name is set
}

// never is the time of a dormant schedule's next try: 9999-12-31T00:00:00Z.
const never = 253402214400000

// Shown is Next as code and people see it. A dormant schedule shows the time that it is for.
func (s *Schedule) Shown() int64 {
	if s.Failure.Retry == never {
		return s.For
	}
	return s.Next()
}

// Fires reports whether c has or announces anything that runs by itself.
func (c *Contents) Fires() bool {
	return len(c.Schedules)+len(c.Messages) > 0 || c.Expiry != 0 || c.More
}

// Any reports whether c has or announces anything.
func (c *Contents) Any() bool { return c.Fires() || len(c.Indexes)+len(c.Hashes) > 0 }

// NeedsUses reports whether the shard needs a shard.UsesKey for c.
func (c *Contents) NeedsUses() bool { return len(c.Schedules)+len(c.Indexes) > 0 || c.Expiry != 0 }

// draft is a Reader with writes on top. Only Get sees them.
type draft struct {
	Reader // nil: an empty object
	writes map[string]shard.Write
}

func (d draft) Get(key []byte) ([]byte, bool, error) {
	if w, ok := d.writes[string(key)]; ok || d.Reader == nil {
		return w.Value, ok && !w.Delete, nil
	}
	return d.Reader.Get(key)
}

func (d draft) add(ws []shard.Write, err error) error {
	for _, w := range ws {
		d.writes[string(w.Key)] = w
	}
	return err
}

func (d draft) sortedWrites() (ws []shard.Write) {
	for _, key := range slices.Sorted(maps.Keys(d.writes)) {
		ws = append(ws, d.writes[key])
	}
	return ws
}

// Hold says what an import does with an object's hold.
type Hold uint8

// The choices.
const (
	KeepHold Hold = iota
	SetHold
	EndHold
)

// Import returns the writes that add c to the object, one for each key. If o has no Reader, the
// object counts as empty. The messages are new ones of origin.
func (o Object) Import(c *Contents, hold Hold, origin post.Origin,
	now int64) (ws []shard.Write, _ error) {
	d := draft{o.Reader, map[string]shard.Write{}}
	o.Reader = d
	for _, p := range c.Schedules {
		if len(p.Ran) > 0 {
			if err := o.importMarks(d, &p); err != nil {
				return nil, err
			}
			continue
		}
		if old, err := o.Schedule(p.Name); err != nil {
			return nil, err
		} else if old != nil {
			return nil, o.refuse("the schedule %.60q appears twice", p.Name)
		}
		if c.Dormant {
			p.Failure.Retry = never
		}
		if err := d.add(o.SetSchedule(p.Schedule, p.Arg, now)); err != nil {
			return nil, err
		}
	}
	for i, e := range c.Indexes {
		same := func(x IndexEntry) bool { return x.Index == e.Index }
		if slices.ContainsFunc(c.Indexes[:i], same) {
			return nil, o.refuse("the index %.80q appears twice", e.Index)
		}
		if err := d.add(o.SetIndex(e)); err != nil {
			return nil, err
		}
	}
	if err := d.add(o.PutHashes(nil, c.Hashes, 0, now)); err != nil {
		return nil, err
	}
	var err error
	if c.Expiry != 0 && c.Dormant {
		err = d.add(o.dormantExpiry(c.Expiry), nil)
	} else if c.Expiry != 0 {
		err = d.add(o.SetExpiry(c.Expiry))
	}
	if err == nil && hold == SetHold {
		err = d.add(o.Hold(), nil)
	} else if err == nil && hold == EndHold {
		err = d.add(o.Release())
	}
	ws = d.sortedWrites()
	for i, m := range c.Messages {
		m.Origin = origin
		ws = append(ws, m.Writes(o.ID, i)...)
	}
	return ws, err
}

// Matches reports whether the object has what c says, apart from messages and hashes. first says
// that c is the first part. How far a schedule has got does not count: a cron is the same after it
// has run.
func (o Object) Matches(c *Contents, first bool) (bool, error) {
	for _, p := range c.Schedules {
		if len(p.Ran) > 0 {
			if ran, err := o.readMarks(p.Name); err != nil || !slices.Equal(ran, p.Ran) {
				return false, err
			}
			continue
		}
		s, err := o.Schedule(p.Name)
		if err != nil || s == nil || s.When != p.When || s.Method != p.Method {
			return false, err
		}
		if arg, err := o.Argument(p.Name); err != nil || !bytes.Equal(arg, p.Arg) {
			return false, err
		}
	}
	if c.Ends(first) {
		marked, err := o.countMarked()
		if err != nil {
			return false, err
		}
		want := c.SchedulesBefore + len(c.Schedules) - max(marked-1, 0) // all marks count as one
		if h, err := o.head(); err != nil || h.count != want {
			return false, err
		}
	}
	if !first {
		return true, nil
	}
	if at, err := o.Expiry(); err != nil || at != c.Expiry {
		return false, err
	}
	have, err := o.Indexes()
	for _, e := range c.Indexes {
		if !slices.ContainsFunc(have, func(x IndexEntry) bool {
			return x.Index == e.Index && bytes.Equal(x.By, e.By) && bytes.Equal(x.Value, e.Value)
		}) {
			return false, err
		}
	}
	return len(have) == len(c.Indexes), err
}

// Ends reports whether c is the part that completes the object's schedules and messages.
func (c *Contents) Ends(first bool) bool { return !c.More && (first || c.Any()) }

// Fires reports whether the object has schedules or an expiry.
func (o Object) Fires() (bool, error) {
	if h, err := o.head(); err != nil || h.count > 0 {
		return err == nil, err
	}
	at, err := o.Expiry()
	return at != 0, err
}

// EachSchedule calls fn for the schedules in the order of their names and then for the marks, from
// a Planned.Cursor on, until fn returns false. It has few schedules in memory at a time.
func (o Object) EachSchedule(from string, fn func(Planned) bool) error {
	const page = 256
	prefix := o.scheduleKey('n', "")
	for {
		ws, err := o.List(o.scheduleKey('n', from), shard.PrefixEnd(prefix), page)
		if err != nil {
			return err
		}
		for _, w := range ws {
			s, err := decodeSchedule(string(w.Key[len(prefix):]), w.Value)
			if err != nil {
				return err
			}
			arg, err := o.Argument(s.Name)
			if err != nil || !fn(Planned{Schedule: *s, Arg: arg}) {
				return err
			}
			from = s.Name + "\x00"
		}
		if len(ws) < page {
			return o.eachMarked(from, fn)
		}
	}
}

// Roots are the records of an object from which the shard's keys for its schedules, expiry and
// index entries follow, as they are stored. An empty one does not exist. A rewind stores them last,
// so that nothing falls due or is found before the object is whole.
type Roots struct{ Schedules, Expiry, Indexes string }

// Reinstate returns the writes that store roots, with the shard's keys, for an object without any.
// It leaves out an expiry that is not after now, and returns that as passed.
func (o Object) Reinstate(roots Roots, now int64) (ws []shard.Write, passed int64, err error) {
	d := draft{writes: map[string]shard.Write{}}
	addRoot := func(key []byte, record string) {
		d.writes[string(key)] = shard.Write{Key: key, Value: []byte(record), Delete: record == ""}
	}
	addRoot(o.SchedulesKey(), roots.Schedules)
	addRoot(o.key(shard.MetaExpiry), roots.Expiry)
	addRoot(o.key(shard.MetaIndexes), roots.Indexes)
	old := Object{o.ID, d}
	var c Contents
	h, err := old.head()
	if err == nil {
		c.Expiry, err = old.Expiry()
	}
	if err == nil {
		c.Indexes, err = old.Indexes()
	}
	if err != nil {
		return nil, 0, fmt.Errorf("%w: %w", err, shard.ErrUnknownRecord)
	}
	if c.Expiry <= now {
		passed, c.Expiry = c.Expiry, 0
	}
	ws, err = (Object{ID: o.ID}).Import(&c, KeepHold, post.Origin{}, now)
	if h.count > 0 {
		ws = o.moveHead(ws, head{}, h)
	}
	return ws, passed, err
}
