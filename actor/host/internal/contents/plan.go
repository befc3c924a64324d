package contents

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/internal/ticket"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// Change is what an operator does to an object's stored data, in one batch.
type Change struct {
	Ticket  ticket.Ticket
	Delete  bool     // first remove all data, including the alarm and the idempotency keys
	Content *Content // then store this; nil: nothing
	// Pause holds the alarm, schedules, messages and expiry that the object has, and Resume
	// releases them. Either stands alone.
	Pause, Resume bool
	// HoldSince, if positive, gives the object a shard.Hold, which Resume here does not end.
	HoldSince int64
	// RunSchedule names a schedule that is to be due now. It stands alone.
	RunSchedule string
	// RunAlarm makes the alarm due now. It stands alone.
	RunAlarm bool
	// RunFailedAlarm and DropFailedAlarm leave any other alarm alone. Either stands alone.
	RunFailedAlarm, DropFailedAlarm bool
}

// Content is the data that an operator imports into an empty object.
type Content struct {
	Items []actor.Entry // storage entries
	Pages []actor.Entry // see hosting.PageBackend
	// NewPages: Pages replace the existing pages.
	NewPages bool
	// NestedPages are the pages of facets, in order and named as by stored.NestedPages. They follow
	// all of Pages. Earlier parts had those before NestedFrom. The facets' keys are among Items.
	NestedPages []actor.Entry
	NestedFrom  string
	HasFacets   bool // Items or NestedPages belong to facets

	Alarm   *alarm.Record // nil: none
	Version int           // state version
	Replies []actor.Entry // stored replies, by idempotency key
	Work    work.Contents // schedules, messages, expiry and index entries
	// CopySince, if positive, makes the object a held copy: see shard.Hold.Copy.
	CopySince int64
	// An object may come in parts: its storage in the order of the keys, then its pages, then its
	// schedules and messages. Follows: this is not the first part. Next is the key at which the
	// next part of the storage begins, empty for the last. MorePages: a later part has pages.
	Follows   bool
	Next      string
	MorePages bool

	// Import names the import. Only that import can go on with an object that it has begun.
	Import string
	// Announced: the part before has said that this one follows. So an object that is not being
	// imported was complete, and this part is only compared with it.
	Announced bool
	// Hold: Alarm is that of the whole object. The last part stores it so that it does not fire. A
	// part that has only the alarm, without Hold, releases it. Work stays held until a Resume.
	Hold bool
	// OnlyHeld: a part that has only the alarm sets no other one than a held one.
	OnlyHeld bool
}

// continues reports whether another part of the object follows.
func (c *Content) continues() bool { return c.Next != "" || c.MorePages || c.Work.More }

func (c *Content) onlyAlarm() bool {
	return c.Follows && c.Alarm != nil && !c.Hold && !c.NewPages &&
		len(c.Items)+len(c.Pages)+len(c.NestedPages) == 0 &&
		!c.Work.Any()
}

// Plan is what a Change writes.
type Plan struct {
	Writes        []shard.Write
	NeedsIdle     bool // the writes change what an activation may have in memory
	DropsMessages bool // the batch also removes the object's waiting messages
	RemovesData   bool // the object's storage goes, so its WebSockets must close
	NotEmpty      bool // the object has other data, so nothing is written
	NoFailedAlarm bool // so nothing is written
}

// Plan decides what a change writes.
//
// An object that equals the content stays as it is, so that an import can be repeated. An object
// that differs stays as it is, too: no part is added to it, because that would bring back keys
// which it has deleted. What an interrupted import has left is replaced.
func (o *Object) Plan(ch *Change) (p Plan, err error) {
	if ch.RunSchedule != "" {
		p.Writes, err = o.Work.RunEarly(ch.RunSchedule, o.Now)
		return p, err
	}
	if ch.RunAlarm {
		p.Writes, err = o.runAlarm()
		return p, err
	}
	if ch.RunFailedAlarm || ch.DropFailedAlarm {
		return o.planFailedAlarm(ch)
	}
	if o.Closed && !ch.Delete {
		return p, o.refuseImport("cannot import %v: it is closed for a rewind; wait "+
			"until that has ended, or delete the object", o.Work.ID)
	}
	c, old, begun := ch.Content, o.Alarm, o.Importing
	var found match
	switch {
	case ch.Pause:
		p.Writes, err = o.pauseWork()
		if old != nil {
			p.Writes = append(p.Writes, old.Hold().Set(o.Work.ID, old.Due)...)
		}
		return p, err
	case ch.Resume:
		p.Writes, err = o.Work.Release()
		if old != nil && old.IsHeld() {
			p.Writes = append(p.Writes, old.Release().Set(o.Work.ID, old.Due)...)
		}
		return p, err
	case ch.Delete || begun && !c.Follows:
		if p.Writes, err = o.Erasure(); err != nil {
			return p, err
		}
		old, p.DropsMessages = nil, true
	case c.onlyAlarm():
		return Plan{Writes: c.alarmWrites(o.Work.ID, old)}, nil
	case begun && o.Import != c.Import:
		found = differs
	case !begun:
		if found, err = o.compareStarted(c); err != nil {
			return p, err
		}
	}
	switch found {
	case onlyStarted:
		if p.Writes, err = o.undoStart(); err != nil {
			return p, err
		}
		old = nil
	case differs:
		return Plan{NotEmpty: true}, nil
	case equal:
		if !c.Follows && !c.Work.Fires() { // no Resume will come for a hold that is left over
			p.Writes, err = o.Work.DropHold()
		}
		return Plan{Writes: append(p.Writes, c.alarmWrites(o.Work.ID, old)...)}, err
	}
	p.NeedsIdle = true
	p.RemovesData = p.DropsMessages || found == onlyStarted
	mark := shard.Write{Key: shard.ImportKey(o.Work.ID.Class, o.Work.ID.Key), Delete: true}
	if c != nil {
		ws, err := o.importPart(c, old, p.RemovesData)
		if err != nil {
			return p, err
		}
		p.Writes = overwrite(p.Writes, ws)
		if c.continues() {
			mark.Value, mark.Delete = []byte(c.Import), false
		}
	}
	if begun || !mark.Delete {
		p.Writes = append(p.Writes, mark)
	}
	if o.Closed {
		p.Writes = append(p.Writes,
			shard.Write{Key: shard.RewindKey(o.Work.ID.Class, o.Work.ID.Key), Delete: true})
	}
	return p, nil
}

// overwrite returns the writes of first and then second, with one write for each key.
func overwrite(first, second []shard.Write) []shard.Write {
	if len(first) == 0 {
		return second
	}
	again := make(map[string]bool, len(second))
	for i := range second {
		again[string(second[i].Key)] = true
	}
	first = slices.DeleteFunc(first, func(w shard.Write) bool { return again[string(w.Key)] })
	return append(first, second...)
}

// alarmWrites returns what c does to an object whose alarm is old. An alarm that the object has set
// itself stays.
func (c *Content) alarmWrites(id actor.ID, old *alarm.Record) []shard.Write {
	switch {
	case c.Alarm == nil, c.Hold && (old != nil || c.continues()):
	case c.Hold:
		return c.Alarm.Hold().Set(id, 0)
	case old == nil && !c.OnlyHeld:
		return c.Alarm.Set(id, 0)
	case old != nil && old.IsHeld() && old.Scheduled == c.Alarm.Scheduled:
		return c.Alarm.Set(id, old.Due)
	}
	return nil
}

// match is how an object's data compares with a part of an import.
type match uint8

const (
	empty match = iota // the part can be stored
	equal
	differs
	onlyStarted // the part replaces what an autostart wrote
)

// compare compares c with what the object has where c belongs.
func (o *Object) compare(c *Content) (match, error) {
	want := map[string][]byte{}
	for _, w := range o.dataWrites(c) {
		want[string(w.Key)] = w.Value
	}
	ranges, err := o.rangesOf(c)
	if err != nil {
		return 0, err
	}
	found := 0
	for _, in := range ranges {
		limit, small := len(want)+1, shard.IsRecord(in.Start, shard.Small)
		if small {
			limit = 0 // many of them do not count
		}
		list := o.Work.List
		if shard.IsNestedRecord(in.Start) {
			list = o.listNestedPages
		}
		entries, err := list(in.Start, in.End, limit)
		if err != nil {
			return 0, err
		}
		for _, e := range entries {
			// The alarm has rules of its own, and no export has automatic idempotency keys.
			if _, _, name, _ := shard.ParseObject(e.Key); small &&
				(name[0] == shard.MetaAlarm || shard.IsAutomaticRecord(name)) {
				continue
			}
			if v, ok := want[string(e.Key)]; !ok || !bytes.Equal(v, e.Value) {
				return differs, nil
			}
			found++
		}
	}
	sameWork, err := o.sameWork(&c.Work, !c.Follows)
	switch {
	case err != nil:
		return 0, err
	case found != 0 && found != len(want), c.Follows && !sameWork:
		return differs, nil
	case c.Follows && found == len(want):
		return equal, nil
	case c.Follows && c.Announced:
		return differs, nil
	case c.Follows:
		return empty, nil
	}
	if found == 0 && o.Alarm == nil {
		if has, err := o.hasData(); err != nil || !has {
			return empty, err
		}
	}
	// Without Hold, the alarm of a large object may follow its last part.
	sameAlarm := o.Alarm == nil || c.Alarm == nil && c.continues() && !c.Hold ||
		c.Alarm != nil && c.Alarm.Scheduled == o.Alarm.Scheduled
	if found != len(want) || !sameAlarm || !sameWork {
		return differs, nil
	}
	return equal, nil
}

// rangesOf returns the ranges of keys in which c says what the object has.
func (o *Object) rangesOf(c *Content) (ranges []shard.ObjectRange, _ error) {
	least := func(a, b actor.Entry) int { return strings.Compare(a.Key, b.Key) }
	if !c.Follows || len(c.Items) > 0 {
		start, end := o.itemKey(""), shard.PrefixEnd(o.itemKey(""))
		if c.Follows {
			start = o.itemKey(slices.MinFunc(c.Items, least).Key)
		}
		if c.Next != "" {
			end = o.itemKey(c.Next)
		}
		if bytes.Compare(start, end) >= 0 {
			return nil, o.refuseImport(
				"invalid import: a part of the object has an empty range of keys")
		}
		ranges = append(ranges, shard.ObjectRange{Start: start, End: end})
	}
	if !c.Follows {
		ranges = append(ranges,
			shard.RecordRanges(o.Work.ID.Class, o.Work.ID.Key, shard.Small|shard.Exported)...)
	}
	start, end := o.pageKey(""), shard.PrefixEnd(o.pageKey(""))
	if len(c.Pages) > 0 && c.Follows && !c.NewPages {
		start = o.pageKey(slices.MinFunc(c.Pages, least).Key)
	}
	if len(c.Pages) > 0 && c.MorePages {
		end = o.pageKey(slices.MaxFunc(c.Pages, least).Key + "\x00")
	}
	if len(c.Pages) > 0 || c.NewPages || !c.Follows && !c.MorePages {
		ranges = append(ranges, shard.ObjectRange{Start: start, End: end})
	}
	return append(ranges, o.nestedRangesOf(c)...), nil
}

// sameWork reports whether the object has the work that c says. It compares schedules, waiting
// messages, the expiry and index entries, but not next run times or attempt counts. So a sender
// differs from its export once one of its messages has been delivered.
func (o *Object) sameWork(c *work.Contents, first bool) (same bool, err error) {
	if !first && !c.Any() {
		return true, nil
	}
	if c.NeedsUses() || c.SchedulesBefore > 0 || o.Uses {
		if same, err = o.matchesWork(*c, first); !same || err != nil {
			return false, err
		}
	}
	if len(c.Messages)+c.MessagesBefore == 0 {
		return !c.Ends(first) || o.Waiting == 0, nil
	}
	same, err = post.Matches(o.Applied, o.Work.ID, c.MessagesBefore, c.Messages, c.Ends(first))
	return same, err
}

// hasData reports whether the object has any storage, pages or work.
func (o *Object) hasData() (bool, error) {
	for _, prefix := range [][]byte{o.itemKey(""), o.pageKey(""), o.nestedKey(shard.NestedPrefix)} {
		found, err := o.Work.List(prefix, shard.PrefixEnd(prefix), 1)
		if err != nil || len(found) > 0 {
			return true, err
		}
	}
	none, err := o.sameWork(new(work.Contents), true)
	return !none, err
}

// dataWrites returns the writes of what an export has of c, except for the alarm.
func (o *Object) dataWrites(c *Content) (ws []shard.Write) {
	for _, e := range c.Items {
		ws = append(ws, shard.Write{Key: o.itemKey(e.Key), Value: hosting.SharedBytes(e.Value)})
	}
	for _, e := range c.Pages {
		ws = append(ws, shard.Write{Key: o.pageKey(e.Key), Value: hosting.SharedBytes(e.Value)})
	}
	for _, e := range c.NestedPages {
		ws = append(ws, shard.Write{Key: o.nestedKey(e.Key), Value: hosting.SharedBytes(e.Value)})
	}
	for _, e := range c.Replies {
		if !shard.IsAutomaticKey(e.Key) { // stored exports may have them
			ws = append(ws, shard.Write{Key: o.recordKey(shard.MetaReply, e.Key),
				Value: hosting.SharedBytes(e.Value)})
		}
	}
	if c.Version > 0 {
		ws = append(ws, shard.Write{Key: o.recordKey(shard.MetaState, ""),
			Value: shard.AppendVersion(nil, c.Version)})
	}
	return ws
}

// Writes returns the writes that store c after a Deletion.
func (o *Object) Writes(c *Content) ([]shard.Write, error) { return o.importPart(c, nil, false) }

func (o *Object) importPart(c *Content, old *alarm.Record, erased bool) ([]shard.Write, error) {
	var b batch
	b.add(o.StateWrites(c, old))
	b.add(o.workWrites(c, erased))
	return b.writes()
}

// StateWrites returns the writes that store c, except for its work. old is the object's alarm.
func (o *Object) StateWrites(c *Content, old *alarm.Record) ([]shard.Write, error) {
	for _, e := range c.Replies {
		if err := o.CheckReply(hosting.SharedBytes(e.Value)); err != nil {
			return nil, hosting.Returned(
				fmt.Errorf("the reply of the idempotency key %.40q: %w", e.Key, err))
		}
	}
	var b batch
	if c.NewPages {
		b.add(o.removePrefix(o.pageKey(""), 0))
	}
	b.add(append(o.dataWrites(c), c.alarmWrites(o.Work.ID, old)...), nil)
	b.add(o.removePrefix(o.recordKey(shard.MetaSize, ""), fewKeys)) // so that it is measured again
	// Without the class's record, the host would not look at the object's version.
	if o.ClassVersion < c.Version {
		b.keys = append(b.keys, shard.Write{Key: shard.StateKey(o.Work.ID.Class),
			Value: shard.AppendVersion(nil, c.Version)})
	}
	return b.writes()
}

// workWrites returns the writes that store the work of c. erased says that the same batch removes
// all that the object has.
//
// Work is held from the object's first part to its last, and with c.Hold beyond that. Otherwise its
// messages would leave, and its expiry would delete it, while it is half stored.
func (o *Object) workWrites(c *Content, erased bool) ([]shard.Write, error) {
	if err := o.checkHashes(c.Work.Hashes); err != nil {
		return nil, err
	}

	into, hold := o.Work, work.EndHold
	if erased {
		into.Reader = nil
	}
	switch waits := c.Hold || c.continues(); {
	case waits && c.Work.Fires():
		hold = work.SetHold
	case waits && c.Follows:
		hold = work.KeepHold
	}
	for i := range c.Work.Schedules {
		s := &c.Work.Schedules[i]
		s.Nonce = work.MakeNonce(s.Cause(), o.Nonce())
	}
	ws, err := into.Import(&c.Work, hold, o.Origin, o.Now)
	if c.Work.NeedsUses() && !o.Uses {
		ws = append(ws, shard.Write{Key: shard.UsesKey(o.Work.ID.Class), Value: []byte{}})
	}
	return ws, err
}

func (o *Object) checkHashes(hashes []work.Hashed) error {
	if len(hashes) > 0 && !o.IsUpgraded {
		return o.refuseImport("cannot import %v: a member runs the previous version, which keeps "+
			"fewer idempotency keys than the object has; finish the upgrade first", o.Work.ID)
	}
	for _, h := range hashes {
		if err := o.CheckReply(h.Record); err != nil {
			return o.refuseImport("the reply of the hashed idempotency key %x is invalid: %v",
				h.Hash, err)
		}
	}
	return nil
}

// pauseWork returns the writes that hold the object's work back, if it has any.
func (o *Object) pauseWork() ([]shard.Write, error) {
	if fires, err := o.Work.Fires(); err != nil || !fires && o.Waiting == 0 {
		return nil, err
	}
	return o.Work.Hold(), nil
}

func (o *Object) refuseImport(format string, args ...any) error {
	return &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.DidNotRun, Object: o.Work.ID,
		Message: fmt.Sprintf(format, args...)}
}
