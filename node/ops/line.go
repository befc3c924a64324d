package ops

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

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
	// the database. Exports of 0.1.0 have such lines if it changed meanwhile.
	Pages     []Page `json:"pages,omitempty"`
	MorePages bool   `json:"more_pages,omitempty"` // a later line has pages of this object
	// Facets has keys and pages of facets. Next and MorePages cover them too: their keys sort among
	// the object's as they are stored, and their pages follow the object's. Releases that have no
	// facets refuse this field.
	Facets []ExportedFacet `json:"facets,omitempty"`
	// FacetPagesFrom is the position after the last page of a facet in the lines before.
	FacetPagesFrom []byte `json:"facet_pages_from,omitempty"`
	ExportedWork
}

// Content returns what the line stores.
func (e *Exported) Content() (_ *host.Content, err error) {
	c := host.Content{Follows: e.Part, Version: e.StateVersion, MorePages: e.MorePages}
	if e.Next != nil {
		c.Next = string(*e.Next)
	}
	nested, err := e.facetStorage()
	if err != nil {
		return nil, err
	}
	if c.Items, err = entriesOf(append(nested, e.Storage...), limit.MaxKey, true); err != nil {
		return nil, err
	}
	c.HasFacets = len(e.Facets) > 0
	if err := e.addFacetPages(&c); err != nil {
		return nil, err
	}
	if err := pagesOf(e.Pages, &c); err != nil {
		return nil, err
	}
	if c.Replies, err = entriesOf(e.Idempotent, actor.MaxIdempotencyKey, false); err != nil {
		return nil, err
	}
	if c.Alarm, err = e.Alarm.record(); err != nil {
		return nil, err
	}
	if c.Work, err = e.contents(e.Part); err != nil {
		return nil, transport.Refuse(transport.CodeOther, "%v", err)
	}
	if !e.CopySince.IsZero() {
		c.CopySince = e.CopySince.UnixMilli()
	}
	if c.Version < 0 || c.Version > math.MaxInt32 {
		return nil, transport.Refuse(transport.CodeOther, "the state version %d is invalid",
			c.Version)
	}
	return &c, nil
}

func entriesOf(in []Entry, maxKey int, mayNest bool) (out []actor.Entry, err error) {
	seen := make(map[value.Text]bool, len(in))
	for _, e := range in {
		if seen[e.Key] {
			return nil, transport.Refuse(transport.CodeOther, "the key %.40q appears twice",
				string(e.Key))
		}
		seen[e.Key] = true
		size := len(e.Key)
		if mayNest { // a facet's path does not count
			size -= min(shard.NestingLen(string(e.Key)), maxNesting)
		}
		if len(e.Key) == 0 || size > maxKey {
			return nil, transport.Refuse(transport.CodeOther,
				"the key %.40q has %d bytes: want 1 to %d", string(e.Key), size, maxKey)
		}
		if len(e.Value) == 0 || len(e.Value) > limit.MaxValue {
			return nil, transport.Refuse(transport.CodeOther,
				"the value of the key %.40q has %d bytes: want 1 to %d", string(e.Key),
				len(e.Value), limit.MaxValue)
		}
		out = append(out, actor.Entry{Key: string(e.Key), Value: hosting.NewValue(e.Value)})
	}
	return out, nil
}

// pagesOf adds the pages of a line to c.
func pagesOf(pages []Page, c *host.Content) error {
	for i, p := range pages {
		if err := checkExportedPage(p); err != nil {
			return err
		}
		if i == 0 && string(p.Name) == pagefile.HeadKey {
			c.NewPages = true
			if len(p.Value) == 0 {
				continue
			}
		}
		c.Pages = append(c.Pages, actor.Entry{Key: string(p.Name), Value: hosting.NewValue(p.Value)})
	}
	return nil
}

func checkExportedPage(p Page) error {
	if len(p.Name) == 0 || len(p.Name) > 8 || len(p.Value) > pagefile.PageSize {
		return transport.Refuse(transport.CodeOther,
			"page %.20x of a database has %d bytes: this is not a valid export", p.Name,
			len(p.Value))
	}
	return nil
}

// record returns the stored form of an alarm, or nil if a is nil.
func (a *Alarm) record() (*alarm.Record, error) {
	if a == nil {
		return nil, nil
	}
	rec := alarm.NewRecord(a.At.UnixMilli())
	if !a.Due.IsZero() {
		rec.Due = a.Due.UnixMilli()
	}
	if rec.IsHeld() { // exports of 0.1.0 have the due time of a held alarm
		rec = rec.Release()
	}
	rec.Failures = uint8(a.Failures)
	if a.IsFailed() {
		rec = rec.SetAside(a.FailedAt.UnixMilli(), a.Error)
	}
	if _, ok := alarm.DecodeRecord(rec.Encode()); !ok || int(rec.Failures) != a.Failures {
		return nil, transport.Refuse(transport.CodeOther, "the alarm is invalid: %+v", *a)
	}
	return &rec, nil
}

// DecodeExported decodes a line of an export. It refuses fields that it does not know: a newer
// version may have written them, and ignoring them would lose data.
func DecodeExported(line []byte) (*Exported, error) {
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	e := new(Exported)
	if err := d.Decode(e); err != nil {
		return nil, fmt.Errorf("cannot store the object: %w", err)
	}
	return e, nil
}

// Line is a line of an export, with the fields that say where it belongs.
type Line struct {
	Object string // Class/Key
	Part   bool   // it continues the object of the line before
	JSON   []byte // without a line break

	// ParseLine also sets these.
	Number    int  // in its file
	Continues bool // the next line belongs to the same object
	Dump      bool // it comes from Cloudflare, and must be converted before a node can store it
	alarm     json.RawMessage

	fires               bool // it has or announces work that an import holds
	isCopy              bool // it begins a held copy
	schedules, messages int
}

// ParseLine reads a line of an export. It checks the syntax and the object's name, not the data.
func ParseLine(number int, text []byte) (Line, error) {
	var l struct {
		Object    *string
		Part      bool
		Next      *json.RawMessage
		MorePages bool `json:"more_pages"`
		Alarm     *json.RawMessage

		Expiry              *json.RawMessage
		Schedules, Messages []struct{}
		MoreWork            bool `json:"more_work"`

		CopySince *json.RawMessage `json:"copy_since"`

		ID, SQL *json.RawMessage
		More    bool
	}
	if err := json.Unmarshal(text, &l); err != nil {
		return Line{}, err
	}
	if l.Object == nil {
		return Line{}, errors.New(`it has no field "object"`)
	}
	out := Line{Object: *l.Object, Part: l.Part, JSON: text, Number: number,
		Continues: l.Next != nil || l.MorePages || l.MoreWork || l.More,
		Dump:      l.ID != nil || l.SQL != nil || l.More,
		schedules: len(l.Schedules), messages: len(l.Messages)}
	out.fires = l.Expiry != nil || l.MoreWork || out.schedules+out.messages > 0
	out.isCopy = l.CopySince != nil
	if l.Alarm != nil {
		out.alarm = *l.Alarm
	}
	_, err := actor.ParseID(out.Object)
	return out, err
}

// lineOf reads the first fields of a line that a node has written, and saves reading the rest.
func lineOf(text []byte) (Line, error) {
	d := json.NewDecoder(bytes.NewReader(text))
	var head [4]json.Token // {, "object", its value, the next field
	for i := range head {
		head[i], _ = d.Token() // an error leaves nil
	}
	object, ok := head[2].(string)
	if !ok || head[1] != "object" {
		return Line{}, fmt.Errorf("a node has sent a line that names no object: %.40q", text)
	}
	return Line{Object: object, Part: head[3] == "part", JSON: text}, nil
}
