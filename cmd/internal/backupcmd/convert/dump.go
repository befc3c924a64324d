package convert

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/ops"
)

// dumpLine is a line of a dump. cmd/docs/formats.md describes the fields.
type dumpLine struct {
	Object     string
	ID         *string
	Part, More bool
	Alarm      *ops.Alarm
	Storage    []ops.Entry
	SQL        statements
}

// statements is one text or a list of texts.
type statements []string

func (s *statements) UnmarshalJSON(b []byte) error {
	if b[0] == '"' {
		*s = statements{""}
		return json.Unmarshal(b, &(*s)[0])
	}
	return json.Unmarshal(b, (*[]string)(s))
}

// dumpReader has the state between the lines of a dump.
type dumpReader struct {
	export  *Export
	object  *Object // nil while lines are skipped
	id      actor.ID
	hasData bool
	old     actor.ID            // the object of its old ID; zero if it has none
	keys    map[actor.ID]string // the key that each old ID stands for
}

// AddDump adds the objects of a dump. Lines of an ordinary export may stand among them.
func (x *Export) AddDump(ctx context.Context, lines iter.Seq2[ops.Line, error],
	progress func(line int)) error {
	r := &dumpReader{export: x, keys: map[actor.ID]string{}}
	defer func() { r.object.Discard() }()
	for l, err := range lines {
		if err = cmp.Or(err, context.Cause(ctx)); err == nil && !l.Part {
			err = r.finishObject(ctx)
		}
		if err != nil {
			return err
		}
		if err := r.readLine(ctx, &l); err != nil {
			return explainLine(l.Number, l.Object, err)
		}
		progress(l.Number)
	}
	return r.finishObject(ctx)
}

func explainLine(number int, object string, err error) error {
	return fmt.Errorf("line %d: cannot import %.200s: %w", number, object, err)
}

func (r *dumpReader) readLine(ctx context.Context, l *ops.Line) error {
	if !l.Dump {
		e, err := ops.DecodeExported(l.JSON)
		if err != nil {
			return err
		}
		return r.export.addLine(l.Number, e)
	}
	var d dumpLine
	decoder := json.NewDecoder(bytes.NewReader(l.JSON))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&d); err != nil {
		return err
	}
	if _, err := (&ops.Exported{Storage: d.Storage, Alarm: d.Alarm}).Content(); err != nil {
		return err
	}
	if !d.Part {
		if err := r.beginObject(l.Number, &d); err != nil {
			return err
		}
	} else if d.ID != nil || d.Alarm != nil {
		return errors.New(`"id" and "alarm" belong in the object's first line`)
	}
	if r.object == nil {
		return nil
	}
	r.hasData = r.hasData || d.Alarm != nil || len(d.Storage) > 0
	for _, text := range d.SQL {
		r.hasData = r.hasData || strings.Contains(strings.ToUpper(text), "INSERT INTO")
		if err := r.object.runSQL(ctx, text); err != nil {
			return err
		}
	}
	slices.SortFunc(d.Storage, func(a, b ops.Entry) int { return cmp.Compare(a.Key, b.Key) })
	return r.object.AddKeys(d.Storage...)
}

func (r *dumpReader) beginObject(number int, d *dumpLine) error {
	r.id, _ = actor.ParseID(d.Object) // ops.ParseLine has checked it
	r.old = (actor.ID{})
	r.hasData = false
	if d.ID != nil {
		if b, err := hex.DecodeString(*d.ID); err != nil || len(b) != 32 {
			return fmt.Errorf(`"id" is %.80q: want 64 hexadecimal digits`, *d.ID)
		}
		r.old = actor.ID{Class: r.id.Class, Key: "#" + strings.ToLower(*d.ID)}
		if strings.EqualFold(r.id.Key, r.old.Key) {
			r.id = r.old
		} else if key := r.id.Key; len(key) > 1 && key[0] == '#' && key[1] != '#' {
			return errors.New(`its key differs from its "id"; for a name that begins with #, ` +
				"write ##")
		}
		switch key, seen := r.keys[r.old]; {
		case seen && key != r.old.Key && r.id == r.old: // Cloudflare lists named objects by ID too
			return nil
		case seen:
			return fmt.Errorf("an earlier line gives its ID to %s/%s; dump each object once, "+
				"and the named ones first", r.id.Class, key)
		}
		r.keys[r.old] = r.id.Key
		if !slices.Contains(r.export.OldIDs, r.id.Class) {
			r.export.OldIDs = append(r.export.OldIDs, r.id.Class)
		}
	}
	r.object = r.export.BeginObject(number, ops.Exported{Object: r.id.String(), Alarm: d.Alarm})
	return nil
}

// finishObject also writes the record of the object's old ID.
func (r *dumpReader) finishObject(ctx context.Context) (err error) {
	o := r.object
	r.object = nil
	if o == nil {
		return nil
	}
	defer o.Discard()
	if r.old == r.id && r.hasData {
		r.export.Unnamed++
	} else if r.old != r.id && !r.hasData {
		r.export.Empty++
	}

	key, _ := actor.Marshal(r.id.Key) // a string cannot fail
	record := ops.Entry{Key: program.OldIDKey, Value: key}
	if r.old == r.id {
		err = o.AddKeys(record)
	}
	if err = cmp.Or(err, o.Finish(ctx)); err != nil {
		return explainLine(o.number, r.id.String(), err)
	}
	if r.old == r.id || r.old.IsZero() {
		return nil
	}
	return r.export.addLine(o.number,
		&ops.Exported{Object: r.old.String(), Storage: []ops.Entry{record}})
}
