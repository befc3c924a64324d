package host

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/internal/ledger"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// Content is the data that an operator imports into an empty object.
type Content struct {
	Items []actor.Entry // storage entries
	Pages []actor.Entry // see actor.PageBackend
	// NewPages: Pages replace the existing pages.
	NewPages bool
	Alarm    *alarm.Record // nil: none
	Version  int           // state version
	Replies  []actor.Entry // stored replies, by idempotency key
	Work     work.Contents // schedules, messages, expiry and index entries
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
		len(c.Items)+len(c.Pages) == 0 &&
		!c.Work.Any()
}

// plan is what a Change writes.
type plan struct {
	writes        []shard.Write
	needsIdle     bool // the writes change what an activation may have in memory
	dropsMessages bool // the batch also removes the object's waiting messages
	notEmpty      bool // the object has other data, so nothing is written
}

// planChange decides what a change writes.
//
// An object that equals the content stays as it is, so that an import can be repeated. An object
// that differs stays as it is, too: no part is added to it, because that would bring back keys
// which it has deleted. What an interrupted import has left is replaced.
func (b *instance) planChange(r *run, ch *Change) (p plan, err error) {
	if err := shard.CheckRecords(b.s.lease, r.Object.Class, r.Object.Key); err != nil {
		return p, b.workFailed(err)
	}
	unfinished, err := b.s.unfinished.load(b.s.lease)
	if err != nil {
		return p, b.failed("reading the shard's unfinished imports", err)
	}
	closed := b.s.knownClosed(b.id()) // the event has read the records
	if closed && !ch.Delete {
		return p, refused(actor.CodeBadArgument, b.id(), "cannot import %v: it is closed for a "+
			"rewind; wait until that has ended, or delete the object", b.id())
	}
	begunBy, begun := unfinished[b.id()]
	c := ch.Content
	if c != nil && c.Work.Any() {
		if err := b.allowWork("the schedules, messages, expiry or index entries of an " +
			"export"); err != nil {
			return p, err
		}
	}
	var old *alarm.Record
	if rec, ok, err := b.alarm(r); err != nil {
		return p, err
	} else if ok {
		old = &rec
	}
	var found match
	switch {
	case ch.Pause:
		if p.writes, err = b.pauseWork(r); old != nil {
			p.writes = append(p.writes, old.Hold().Set(b.id(), old.Due)...)
		}
		return p, err
	case ch.Resume:
		if p.writes, err = r.work().Release(); old != nil && old.IsHeld() {
			p.writes = append(p.writes, old.Release().Set(b.id(), old.Due)...)
		}
		return p, b.workFailed(err)
	case ch.Delete || begun && !c.Follows:
		if p.writes, err = b.erasure(r); err != nil {
			return p, err
		}
		old, p.dropsMessages = nil, true
	case c.onlyAlarm():
		return plan{writes: c.alarmWrites(b.id(), old)}, nil
	case begun && begunBy != c.Import:
		found = differs
	case !begun:
		if found, err = b.compare(r, c, old); err != nil {
			return p, err
		}
	}
	switch found {
	case differs:
		return plan{notEmpty: true}, nil
	case equal:
		if !c.Follows && !c.Work.Fires() { // no Resume will come for a hold that is left over
			p.writes, err = r.work().DropHold()
		}
		return plan{writes: append(p.writes, c.alarmWrites(b.id(), old)...)}, b.workFailed(err)
	}
	p.needsIdle = true
	mark := shard.Write{Key: shard.ImportKey(b.id().Class, b.id().Key), Delete: true}
	if c != nil {
		ws, err := b.contentWrites(c)
		if err != nil {
			return p, err
		}
		work, err := b.workWrites(r, c, p.dropsMessages)
		if err != nil {
			return p, err
		}
		p.writes = overwrite(p.writes, slices.Concat(ws, work, c.alarmWrites(b.id(), old)))
		if c.continues() {
			mark.Value, mark.Delete = []byte(c.Import), false
		}
	}
	if begun || !mark.Delete {
		p.writes = append(p.writes, mark)
	}
	if closed {
		p.writes = append(p.writes,
			shard.Write{Key: shard.RewindKey(b.id().Class, b.id().Key), Delete: true})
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
)

// compare compares c with what the object has where c belongs. old is the object's alarm.
func (b *instance) compare(r *run, c *Content, old *alarm.Record) (match, error) {
	want := map[string][]byte{}
	for _, w := range b.dataWrites(c) {
		want[string(w.Key)] = w.Value
	}
	ranges, err := b.rangesOf(c)
	if err != nil {
		return 0, err
	}
	found := 0
	for _, in := range ranges {
		limit, small := len(want)+1, shard.IsRecord(in.Start, shard.Small)
		if small {
			limit = 0 // many of them do not count
		}
		entries, err := b.stored(in.Start, in.End, limit)
		if err != nil {
			return 0, err
		}
		for _, e := range entries {
			// The alarm has rules of its own, and no export has automatic idempotency keys.
			if _, _, name, _ := shard.ParseObject([]byte(e.Key)); small &&
				(name[0] == shard.MetaAlarm || shard.IsAutomaticRecord(name)) {
				continue
			}
			if v, ok := want[e.Key]; !ok || !bytes.Equal(v, actor.SharedBytes(e.Value)) {
				return differs, nil
			}
			found++
		}
	}
	sameWork, err := b.sameWork(r, &c.Work, !c.Follows)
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
	if found == 0 && old == nil {
		if has, err := b.hasData(r); err != nil || !has {
			return empty, err
		}
	}
	// Commands of 0.1.0 send the alarm of a large object after its last part.
	sameAlarm := old == nil || c.Alarm == nil && c.continues() && !c.Hold ||
		c.Alarm != nil && c.Alarm.Scheduled == old.Scheduled
	if found != len(want) || !sameAlarm || !sameWork {
		return differs, nil
	}
	return equal, nil
}

// rangesOf returns the ranges of keys in which c says what the object has.
func (b *instance) rangesOf(c *Content) (ranges []shard.ObjectRange, _ error) {
	least := func(a, b actor.Entry) int { return strings.Compare(a.Key, b.Key) }
	if !c.Follows || len(c.Items) > 0 {
		start, end := b.prefix(0), shard.PrefixEnd(b.prefix(0))
		if c.Follows {
			start = b.write(slices.MinFunc(c.Items, least).Key, nil, false).Key
		}
		if c.Next != "" {
			end = b.write(c.Next, nil, false).Key
		}
		if bytes.Compare(start, end) >= 0 {
			return nil, refused(actor.CodeBadArgument, b.id(),
				"invalid import: a part of the object has an empty range of keys")
		}
		ranges = append(ranges, shard.ObjectRange{Start: start, End: end})
	}
	if !c.Follows {
		ranges = append(ranges,
			shard.RecordRanges(b.id().Class, b.id().Key, shard.Small|shard.Exported)...)
	}
	start, end := b.pageKey(""), shard.PrefixEnd(b.pageKey(""))
	if len(c.Pages) > 0 && c.Follows && !c.NewPages {
		start = b.pageKey(slices.MinFunc(c.Pages, least).Key)
	}
	if len(c.Pages) > 0 && c.MorePages {
		end = b.pageKey(slices.MaxFunc(c.Pages, least).Key + "\x00")
	}
	if len(c.Pages) > 0 || c.NewPages || !c.Follows && !c.MorePages {
		ranges = append(ranges, shard.ObjectRange{Start: start, End: end})
	}
	return ranges, nil
}

// hasData reports whether the object has any storage, pages or work.
func (b *instance) hasData(r *run) (bool, error) {
	for _, prefix := range [][]byte{b.prefix(0), b.pageKey("")} {
		if found, err := b.stored(prefix, shard.PrefixEnd(prefix), 1); err != nil ||
			len(found) > 0 {
			return true, err
		}
	}
	none, err := b.sameWork(r, new(work.Contents), true)
	return !none, err
}

// fewKeys is how many keys a deletion removes one by one. Each removal of a range slows all reads
// of the node until Pebble has compacted it, and a command may delete millions of small objects.
const fewKeys = 16

// deletion returns the writes that remove the object's storage, pages, schedules, expiry and index
// entries, and its small records with the traits.
func (b *instance) deletion(r *run, with shard.Trait) ([]shard.Write, error) {
	if err := shard.CheckRecords(b.s.lease, r.Object.Class, r.Object.Key); err != nil {
		return nil, b.workFailed(err)
	}
	var ranges, keys []shard.Write
	for _, prefix := range [][]byte{b.prefix(0), b.pageKey("")} {
		found, err := b.stored(prefix, shard.PrefixEnd(prefix), fewKeys+1)
		if err != nil {
			return nil, err
		}
		if len(found) > fewKeys {
			ranges, found = append(ranges, b.removal(prefix)), nil
		}
		for _, e := range found {
			keys = append(keys, shard.Write{Key: []byte(e.Key), Delete: true})
		}
	}
	half, err := b.halfSchedules(r)
	if err != nil {
		return nil, err
	}
	var work []shard.Write
	if r.usesWork() {
		if work, err = r.work().Removal(); err != nil {
			return nil, b.workFailed(err)
		}
	}
	ws := slices.Concat(ranges, half, work, keys) // ranges come first
	indexed, err := b.clearAlarm(r)
	if err != nil {
		return nil, err
	}
	for _, in := range shard.RecordRanges(b.id().Class, b.id().Key, shard.Small|with) {
		records, err := b.stored(in.Start, in.End, 0)
		if err != nil {
			return nil, err
		}
		for _, e := range records {
			if !mutKeepsRecords() {
				ws = append(ws, shard.Write{Key: []byte(e.Key), Delete: true})
			}
		}
	}
	return overwrite(ws, indexed), nil
}

// erasure is deletion, with the receipts and the hold. Only the waiting messages stay.
func (b *instance) erasure(r *run) ([]shard.Write, error) {
	ws, err := b.deletion(r, shard.Expires)
	if err != nil {
		return nil, err
	}
	receipts, err := r.work().RemovalOfReceipts()
	if err != nil {
		return nil, b.workFailed(err)
	}
	hold, err := r.work().DropHold()
	return slices.Concat(ws, receipts, hold), b.workFailed(err)
}

// stored returns the entries from start to end by their whole keys: all, or the first limit.
func (b *instance) stored(start, end []byte, limit int) ([]actor.Entry, error) {
	b.s.mu.Lock()
	mem, all := b.s.t.Unapplied(&b.act, start, end)
	b.s.mu.Unlock()
	m := merger{mem: mem, limit: limit, maxBytes: math.MaxInt, less: -1}
	if !all {
		if err := b.s.lease.Scan(start, end, false, m.next); err != nil {
			return nil, b.failed("reading what the object has stored", err)
		}
	}
	m.rest()
	return m.out, nil
}

// dataWrites returns the writes of what an export has of c, except for the alarm.
func (b *instance) dataWrites(c *Content) (ws []shard.Write) {
	for _, e := range c.Items {
		ws = append(ws, b.write(e.Key, actor.SharedBytes(e.Value), false))
	}
	for _, e := range c.Pages {
		ws = append(ws, shard.Write{Key: b.pageKey(e.Key), Value: actor.SharedBytes(e.Value)})
	}
	for _, e := range c.Replies {
		if !shard.IsAutomaticKey(e.Key) { // exports of 0.1.0 have them
			ws = append(ws, shard.Write{Key: b.recordKey(e.Key), Value: actor.SharedBytes(e.Value)})
		}
	}
	if c.Version > 0 {
		ws = append(ws, shard.Write{Key: b.stateKey(), Value: shard.AppendVersion(nil, c.Version)})
	}
	return ws
}

// contentWrites returns the writes that store c, except for its alarm and its work.
func (b *instance) contentWrites(c *Content) (ws []shard.Write, err error) {
	for _, e := range c.Replies {
		if err := new(ledger.Record).Decode(actor.SharedBytes(e.Value)); err != nil {
			return nil, fmt.Errorf("the reply of the idempotency key %.40q: %w", e.Key, err)
		}
	}
	if pages := b.pageKey(""); c.NewPages {
		old, err := b.stored(pages, shard.PrefixEnd(pages), 1)
		if err != nil {
			return nil, err
		}
		if len(old) > 0 { // see fewKeys
			ws = append(ws, b.removal(pages))
		}
	}
	ws = append(ws, b.dataWrites(c)...)
	size, err := b.stored(b.quotaKey(), shard.PrefixEnd(b.quotaKey()), 1)
	if err != nil {
		return nil, err
	}
	if len(size) > 0 { // without the record, the data is measured anew
		ws = append(ws, shard.Write{Key: b.quotaKey(), Delete: true})
	}
	if c.Version > 0 {
		versions, err := b.s.versions.load(b.s.lease)
		if err != nil {
			return nil, b.failed("reading the classes' state versions", err)
		}
		// The class's record must be stored before any object of the version: see
		// storage_version.go.
		if versions[b.id().Class] < c.Version {
			ws = append(ws, shard.Write{Key: shard.StateKey(b.id().Class),
				Value: shard.AppendVersion(nil, c.Version)})
		}
	}
	return ws, nil
}
