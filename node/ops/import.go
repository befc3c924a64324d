package ops

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/store/overdue"
)

// Existing says what an import does with an object that has other data than the export.
type Existing uint8

// The choices.
const (
	Refuse  Existing = iota // it stays as it is, and counts as failed
	Skip                    // it stays as it is
	Replace                 // its data is deleted first
)

// ImportOptions says how Import stores objects. The functions may be nil, and are called one at a
// time.
type ImportOptions struct {
	Existing Existing
	Progress func(Imported)
	Failed   func(line int, object string, err error)
	Overdue  func(overdue.Count) // gets the overdue work of each stored object that has any
	// HoldSince is the time of the export. If set, stored objects are held until they are resumed.
	HoldSince time.Time
	// BeforeRelease is called once all objects are stored. If it returns a time, that is the
	// HoldSince of the objects that have work; of skipped ones only with holdSkipped.
	BeforeRelease func() (holdSince time.Time, holdSkipped bool)
}

// Imported counts what an import has done.
type Imported struct {
	Objects   int // stored, or found equal
	Skipped   int
	Failed    int
	Bytes     int64 // of the lines
	Held      int   // objects whose alarm, schedules, messages or expiry may not fire yet
	Releasing bool  // all objects are stored, and the alarms are being released
	KeptHeld  int   // objects that are held because of BeforeRelease
}

// Limits on the lines in flight. A large line takes several slots, which bounds the memory of the
// sender and of the nodes.
const (
	importSlots = 64
	slotBytes   = 256 << 10
)

// Import stores the lines of an export, which ParseLine has read. An object that is refused is
// reported, and the others are stored. Any other error ends the import. It can be repeated.
//
// Alarms are held until every object is stored. Those of a backup are often overdue. If they fired
// at once, they would call objects that are not stored yet, and these would begin from nothing.
// The same goes for schedules, messages and expiries.
func (c *Client) Import(ctx context.Context, lines iter.Seq2[Line, error],
	o ImportOptions) (Imported, error) {
	im := c.importer(o)
	defer im.alarms.reset()
	err := im.store(ctx, lines)
	if err == nil && im.count.Failed == im.kept {
		im.count.Releasing = true
		if o.BeforeRelease != nil {
			im.lateHold, im.holdSkipped = o.BeforeRelease()
		}
		err = im.release(ctx)
	}
	return im.count, err
}

// Pause holds the alarms and the work that the objects of an export have in the cluster. Call it
// before an Import that replaces them. Otherwise an object that is not replaced yet could act on
// one that is, and would do so again once it is replaced itself.
func (c *Client) Pause(ctx context.Context, lines iter.Seq2[Line, error],
	progress func(Imported)) error {
	im := c.importer(ImportOptions{Progress: progress})
	for l, err := range lines {
		if err != nil {
			return cmp.Or(im.wait(ctx), err)
		}
		l.JSON = nil
		if !l.Part && !isReserved(l.Object) && !im.start(ctx, l.Object, 0, func() {
			err := c.Change(ctx, ChangeRequest{Object: l.Object, Pause: true})
			im.mu.Lock()
			defer im.mu.Unlock()
			im.count.Objects++
			if err != nil {
				im.fail(l.Number, l.Object, err) // Import reports an object that is refused
			}
		}) {
			break
		}
	}
	return im.wait(ctx)
}

func (c *Client) importer(o ImportOptions) *importer {
	return &importer{c: c, o: o, name: rand.Text()[:12], slots: make(chan struct{}, importSlots),
		busy: map[string]chan struct{}{}}
}

type importer struct {
	c       *Client
	o       ImportOptions
	name    string
	slots   chan struct{}
	running sync.WaitGroup

	// These are from BeforeRelease.
	lateHold    time.Time
	holdSkipped bool

	mu     sync.Mutex
	busy   map[string]chan struct{} // by object: closed when its line is stored
	count  Imported
	kept   int   // failures with errDeployed, which must not keep all alarms held
	alarms spool // each a heldAlarm in JSON
	err    error // what has ended the import
}

// importedObject is the state of an object between its lines.
type importedObject struct {
	alarm               json.RawMessage
	overdue             overdue.Count
	isCopy              bool // it stays held, so its overdue work does not run
	fires               bool // it has schedules, messages or an expiry
	schedules, messages int  // in the lines before
	announced           bool // the line before has said that another follows
	counted             bool
	over                bool // it was skipped or refused, so its other lines are left out
}

// heldAlarm is an alarm that the end of the import releases.
type heldAlarm struct {
	Object string
	Line   int
	Alarm  json.RawMessage `json:",omitempty"`
	Work   bool            // the object has schedules, messages or an expiry; then Alarm may be nil
	// Skipped: the object has a held alarm only if an earlier import has stored or paused it.
	Skipped bool
}

func (im *importer) store(ctx context.Context, lines iter.Seq2[Line, error]) error {
	object := new(importedObject)
	for l, err := range lines {
		if err != nil {
			return cmp.Or(im.wait(ctx), err)
		}
		if !l.Part {
			object = new(importedObject)
		}
		if object := object; !im.start(ctx, l.Object, len(l.JSON),
			func() { im.storeLine(ctx, &l, object) }) {
			break
		}
	}
	return im.wait(ctx)
}

// start runs send beside the others, once there is room for size bytes. What is sent for one object
// keeps its order. It returns false if the import has ended.
func (im *importer) start(ctx context.Context, object string, size int, send func()) bool {
	im.mu.Lock()
	before := im.busy[object]
	im.mu.Unlock()
	if before != nil {
		<-before
	}
	slots := min(1+size/slotBytes, importSlots)
	for range slots { // cannot deadlock: no other goroutine takes slots
		im.slots <- struct{}{}
	}
	im.mu.Lock()
	defer im.mu.Unlock()
	if im.err != nil || ctx.Err() != nil {
		return false
	}
	done := make(chan struct{})
	im.busy[object] = done
	im.running.Go(func() {
		send()
		im.mu.Lock()
		delete(im.busy, object)
		if im.o.Progress != nil {
			im.o.Progress(im.count)
		}
		im.mu.Unlock()
		close(done)
		for range slots {
			<-im.slots
		}
	})
	return true
}

// wait waits for all that is in flight, so that the counts are right.
func (im *importer) wait(ctx context.Context) error {
	im.running.Wait()
	return cmp.Or(im.err, context.Cause(ctx))
}

func (im *importer) storeLine(ctx context.Context, l *Line, o *importedObject) {
	if o.over {
		return
	}
	if l.alarm != nil {
		o.alarm = l.alarm
	}
	if o.isCopy = o.isCopy || l.isCopy; !o.isCopy {
		l.countOverdue(&o.overdue, time.Now())
	}
	var holdSince int64
	if !im.o.HoldSince.IsZero() && !isReserved(l.Object) {
		holdSince = max(im.o.HoldSince.UnixMilli(), 1)
	}
	err := im.c.Change(ctx, ChangeRequest{Object: l.Object, Line: l.JSON,
		Delete: im.o.Existing == Replace && !l.Part && !isReserved(l.Object), Import: im.name,
		Announced: o.announced, Hold: true, Alarm: o.alarm, HoldSince: holdSince,
		Schedules: o.schedules, Messages: o.messages})
	o.fires, o.schedules, o.messages = o.fires || l.fires, o.schedules+l.schedules,
		o.messages+l.messages
	o.announced = l.Continues

	im.mu.Lock()
	defer im.mu.Unlock()
	im.count.Bytes += int64(len(l.JSON))
	switch {
	case err == nil && (l.Continues || o.counted):
	case err == nil:
		o.counted = true
		im.count.Objects++
	case errors.Is(err, ErrNotEmpty) && im.o.Existing == Skip:
		o.over = true
		im.count.Skipped++
	case errors.Is(err, ErrNotEmpty) && strings.HasPrefix(l.Object, access.ClassFile+"/"):
		o.over = true // its key is its hash, so only the time of its next alarm differs
		im.count.Objects++
	case errors.Is(err, ErrNotEmpty) && isReserved(l.Object):
		o.over = true
		im.kept++
		im.fail(l.Number, l.Object, errDeployed)
		return
	default:
		o.over = true
		im.fail(l.Number, l.Object, err)
		return
	}
	if o.over || (o.alarm != nil || o.fires) && !l.Continues {
		b, err := json.Marshal(heldAlarm{l.Object, l.Number, o.alarm, o.fires, o.over})
		im.err = cmp.Or(im.err, err, im.alarms.add(b))
		o.alarm, o.fires = nil, false
		if !o.over {
			im.count.Held++
			im.reportOverdue(o)
		}
	}
}

func isReserved(object string) bool {
	class, _, _ := strings.Cut(object, "/")
	return access.Reserved(class)
}

var errDeployed = errors.New("the cluster has other deployments of Workers, and an import never " +
	"replaces them; pass --skip-existing to keep them, or import before the first deployment")

// fail reports an object that was refused, or else ends the import. Call it with the lock held.
func (im *importer) fail(line int, object string, err error) {
	switch {
	case errors.Is(err, ErrMayHaveRun) && !errors.Is(im.err, ErrMayHaveRun):
		im.err = fmt.Errorf("line %d: %w", line, err)
	case errors.Is(err, ErrNotEmpty), errors.Is(err, ErrInUse), errors.Is(err, errDeployed),
		!errors.Is(err, ErrMayHaveRun) && !Passes(err):
		im.count.Failed++
		if im.o.Failed != nil {
			im.o.Failed(line, object, err)
		}
	case im.err == nil:
		im.err = fmt.Errorf("line %d: %w", line, err)
	}
}

// release lets the held alarms fire.
func (im *importer) release(ctx context.Context) error {
	for b, err := range im.alarms.lines() {
		var a heldAlarm
		if err == nil {
			err = json.Unmarshal(b, &a)
		}
		if err != nil {
			return cmp.Or(im.wait(ctx), err)
		}
		if !im.start(ctx, a.Object, 0, func() { im.releaseAlarm(ctx, &a) }) {
			break
		}
	}
	return im.wait(ctx)
}

func (im *importer) releaseAlarm(ctx context.Context, a *heldAlarm) {
	line, err := json.Marshal(map[string]any{"object": a.Object, "part": true, "alarm": a.Alarm})
	holds := !im.lateHold.IsZero() && !isReserved(a.Object) && (im.holdSkipped || !a.Skipped)
	if err == nil && holds { // one batch replaces the import's pause with the hold
		err = im.c.Change(ctx, ChangeRequest{Object: a.Object, Resume: true,
			HoldSince: max(im.lateHold.UnixMilli(), 1)})
	}
	if err == nil && a.Alarm != nil && !a.Skipped {
		err = im.c.Change(ctx, ChangeRequest{Object: a.Object, Line: line, OnlyHeld: true})
	}
	if err == nil && !holds && (a.Work || a.Skipped) {
		err = im.c.Change(ctx, ChangeRequest{Object: a.Object, Resume: true})
	}
	im.mu.Lock()
	defer im.mu.Unlock()
	if err == nil && holds {
		im.count.KeptHeld++
	}
	switch {
	case err != nil:
		im.fail(a.Line, a.Object, fmt.Errorf("cannot release its alarm or its work: %w", err))
	case !a.Skipped:
		im.count.Held--
	}
}
