package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// ExportRequest asks for the next objects of one shard, with all their data.
type ExportRequest struct {
	Shard int          `json:"shard"`
	Class string       `json:"class,omitempty"` // empty: all
	Key   string       `json:"key,omitempty"`   // empty: all of the class
	After ExportCursor `json:"after,omitzero"`
}

// ExportCursor is the position of an export in a shard.
type ExportCursor struct {
	Class string     `json:"class"`
	Key   string     `json:"key"`
	From  value.Text `json:"from,omitempty"` // storage key at which the object resumes
	// Database is set if the object's storage is complete and its database is not.
	Database *DatabaseCursor `json:"database,omitempty"`
}

// withinObject reports whether the export resumes in the middle of the cursor's object.
func (c *ExportCursor) withinObject() bool { return c.From != "" || c.Database != nil }

// Export is the response to an ExportRequest.
type Export struct {
	Objects []json.RawMessage `json:"objects"` // each an Exported
	Next    *ExportCursor     `json:"next"`    // null: last page
}

// Exported is one line of an export: an object, or a part of one.
type Exported struct {
	Object string `json:"object"`
	Part   bool   `json:"part,omitempty"` // continues the object of the previous line
	// Next is the key at which the next part of the storage begins; null: this is the last.
	Next         *value.Text `json:"next,omitempty"`
	StateVersion int         `json:"state_version,omitempty"`
	Alarm        *Alarm      `json:"alarm,omitempty"`
	Idempotent   []Entry     `json:"idempotent,omitempty"`
	Storage      []Entry     `json:"storage"`
	// Pages holds pages of the object's database. A line that begins with the head page restarts
	// the database, which happens if it changes during the export.
	Pages     []Page `json:"pages,omitempty"`
	MorePages bool   `json:"more_pages,omitempty"` // a later line has pages of this object
}

type exportedJSON struct {
	Object       string      `json:"object"`
	Part         bool        `json:"part,omitempty"`
	Next         *value.Text `json:"next,omitempty"`
	StateVersion int         `json:"state_version,omitempty"`
	Alarm        *Alarm      `json:"alarm,omitempty"`
	Idempotent   []Entry     `json:"idempotent,omitempty"`
	Storage      []entryJSON `json:"storage"`
	Pages        []Page      `json:"pages,omitempty"`
	MorePages    bool        `json:"more_pages,omitempty"`
}

type entryJSON struct {
	Key   value.Text      `json:"key"`
	Value json.RawMessage `json:"value"`
	size  int             // as it is stored
}

// Bounds of an export.
const (
	exportObjects = 512      // per response
	exportBytes   = 12 << 20 // bytes of an object in one snapshot: storage as JSON, and pages
	exportPage    = 4 << 20  // bytes per response, not counting its last object
	exportTime    = 500 * time.Millisecond
	partKeys      = 4096    // keys per line, so that an import can store it in one batch
	partBytes     = 2 << 20 // bytes per line, not counting its last value
)

func (a *Admin) answerExport(ctx context.Context, body []byte) ([]byte, error) {
	var q ExportRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	r := a.cfg.Ring()
	if err := checkShard(r, q.Shard); err != nil {
		return nil, err
	}
	if q.Class != "" {
		if err := actor.ValidateClass(q.Class); err != nil {
			return nil, err
		}
	}
	return a.atOwner(ctx, ring.ShardID(q.Shard), "export", body, false)
}

func (a *Admin) export(_ context.Context, at place, body []byte) ([]byte, error) {
	var q ExportRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	out, began, size := Export{Objects: []json.RawMessage{}}, time.Now(), 0
	add := func(id actor.ID, after *ExportCursor) (more bool, err error) {
		lines, next, err := exportAll(at, id, after)
		for _, line := range lines {
			size += len(line)
		}
		out.Objects, out.Next = append(out.Objects, lines...), next
		return next == nil && size < exportPage && time.Since(began) < exportTime, err
	}
	if q.After.withinObject() {
		more, err := add(actor.ID{Class: q.After.Class, Key: q.After.Key}, &q.After)
		if err != nil {
			return nil, err
		}
		if !more || q.Key != "" {
			if out.Next == nil && q.Key == "" {
				out.Next = &ExportCursor{Class: q.After.Class, Key: q.After.Key}
			}
			return encodeJSON(&out)
		}
	}
	ids, left := []actor.ID{{Class: q.Class, Key: q.Key}}, false
	if q.Key == "" {
		var err error
		after := actor.ID{Class: q.After.Class, Key: q.After.Key}
		if ids, left, err = stored.Objects(at,
			stored.Query{Class: q.Class, After: after, Limit: exportObjects}); err != nil {
			return nil, err
		}
	}
	for i, id := range ids {
		more, err := add(id, &ExportCursor{})
		if err != nil {
			return nil, err
		}
		if out.Next != nil {
			break
		}
		if last := i == len(ids)-1; last && left || !last && !more {
			out.Next = &ExportCursor{Class: id.Class, Key: id.Key}
			break
		}
	}
	return encodeJSON(&out)
}

// exportTries bounds the attempts to read an object that keeps changing.
const exportTries = 100

// exportObject returns the lines of an object, starting at the key from. Storage and records are
// read one after the other. They are consistent if the records were the same before and after.
func exportObject(r shard.Reader, id actor.ID, from string,
	database bool) (lines []json.RawMessage, next *value.Text, err error) {
	var entries []entryJSON
	records, err := stored.ReadRecords(r, id)
	for try := 0; err == nil; try++ {
		if entries, next, err = readEntries(r, id, "", from, 0, exportBytes); err != nil ||
			from != "" {
			break
		}
		var again stored.Records
		if again, err = stored.ReadRecords(r, id); err != nil || again.Same(&records) {
			break
		}
		if records = again; try == exportTries {
			err = transport.Refuse(transport.CodeBusy,
				"object %v changes too fast to be read; ask again", id)
		}
	}
	if err != nil || len(entries) == 0 && records.None() && !database && from == "" {
		return nil, nil, err // if err is nil, the object was deleted meanwhile
	}
	line := exportedJSON{Object: id.String(), Part: from != ""}
	if from == "" {
		line.StateVersion, line.Alarm = records.Version, alarmOf(records.Alarm)
		for _, r := range records.Replies {
			line.Idempotent = append(line.Idempotent, Entry{value.Text(r.Key), r.Value})
		}
	}
	for first := true; first || len(entries) > 0; first = false {
		n, size := 0, 0
		for n < len(entries) && n < partKeys && size < partBytes {
			size += len(line.Object) + entries[n].size // a batch has the name with each key
			n++
		}
		line.Storage, entries = entries[:n:n], entries[n:]
		if line.Storage == nil {
			line.Storage = []entryJSON{}
		}
		if line.Next = next; len(entries) > 0 {
			line.Next = &entries[0].Key
		}
		line.MorePages = database
		b, err := encodeJSON(&line)
		if err != nil {
			return nil, nil, err
		}
		lines = append(lines, b)
		line = exportedJSON{Object: line.Object, Part: true}
	}
	return lines, next, nil
}

// store stores a line of an export.
func (a *Admin) store(ctx context.Context, at place, body []byte) ([]byte, error) {
	var q Exported
	d := json.NewDecoder(bytes.NewReader(body))
	// A newer version may have written a field that this one does not know. Ignoring it would lose
	// data.
	d.DisallowUnknownFields()
	if err := d.Decode(&q); err != nil {
		return nil, fmt.Errorf("the object cannot be stored as it is: %w", err)
	}
	id, err := actor.ParseID(q.Object)
	if err != nil {
		return nil, err
	}
	c, err := q.Content()
	if err != nil {
		return nil, err
	}
	return changed(a.cfg.Host.Store(ctx, at.shard, id, c))
}

// Content returns what the line stores.
func (e *Exported) Content() (_ *host.Content, err error) {
	c := host.Content{Follows: e.Part, Version: e.StateVersion}
	if e.Next != nil {
		c.Next = string(*e.Next)
	}
	if c.Items, err = entriesOf(e.Storage, actor.MaxStorageKey); err != nil {
		return nil, err
	}
	if err := pagesOf(e.Pages, &c); err != nil {
		return nil, err
	}
	if c.Replies, err = entriesOf(e.Idempotent, actor.MaxIdempotencyKey); err != nil {
		return nil, err
	}
	if e.Alarm != nil {
		rec := alarm.NewRecord(e.Alarm.At.UnixMilli())
		if !e.Alarm.Due.IsZero() {
			rec.Due = e.Alarm.Due.UnixMilli()
		}
		rec.Failures = uint8(e.Alarm.Failures)
		if _, ok := alarm.DecodeRecord(rec.Encode()); !ok {
			return nil, transport.Refuse(transport.CodeOther,
				"object %s: its alarm is invalid: %+v", e.Object, *e.Alarm)
		}
		c.Alarm = &rec
	}
	return &c, nil
}

func entriesOf(in []Entry, maxKey int) (out []actor.Entry, err error) {
	for _, e := range in {
		if len(e.Key) == 0 || len(e.Key) > maxKey {
			return nil, transport.Refuse(transport.CodeOther,
				"the key %.40q has %d bytes: want 1 to %d", string(e.Key), len(e.Key), maxKey)
		}
		if len(e.Value) == 0 || len(e.Value) > actor.MaxStorageValue {
			return nil, transport.Refuse(transport.CodeOther,
				"the value of the key %.40q has %d bytes: want 1 to %d", string(e.Key),
				len(e.Value), actor.MaxStorageValue)
		}
		out = append(out, actor.Entry{Key: string(e.Key), Value: actor.NewValue(e.Value)})
	}
	return out, nil
}

// DeleteRequest asks to delete all data of an object.
type DeleteRequest struct {
	Object   string `json:"object"`
	Unserved bool   `json:"unserved,omitempty"` // only if the owner does not know its class
}

func (a *Admin) delete(ctx context.Context, at place, body []byte) ([]byte, error) {
	var q DeleteRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	id, err := actor.ParseID(q.Object)
	if err != nil {
		return nil, err
	}
	if q.Unserved && a.cfg.Host.HasClass(id.Class) {
		return nil, transport.Refuse(transport.CodeOther, "node %v serves class %s", a.cfg.Node,
			id.Class)
	}
	return changed(a.cfg.Host.Delete(ctx, at.shard, id))
}

// changed converts the result of an import or a deletion into a response.
func changed(err *actor.Error) ([]byte, error) {
	switch {
	case err == nil:
		return []byte("{}"), nil
	case err.Code == actor.CodeNotOwner, err.Code == actor.CodeStopping:
		return nil, errElsewhere
	case err.Retryable || err.Overloaded || err.Code == actor.CodeDeadline:
		return nil, transport.Refuse(transport.CodeBusy, "%v", err)
	}
	return nil, transport.Refuse(transport.CodeOther, "%v", err)
}
