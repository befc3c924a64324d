package movedata

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/workers/js/foreign"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/ops"
)

// nameRecord is the table or the key in which dump.js keeps an object's name.
const nameRecord = "_ringfence_name"

// Download is an object or a database in a directory.
type Download struct {
	Dir   *movedir.Dir
	Store movedir.Store
	Key   string
	Item  *movedir.Item
}

func (d Download) contents() iter.Seq2[*oldhome.Content, error] {
	return func(yield func(*oldhome.Content, error) bool) {
		if d.Item.Schema == "" {
			return
		}
		for cursor := ""; ; {
			c, next, err := d.readPage(cursor)
			if !yield(c, err) || err != nil || next == "" {
				return
			}
			cursor = next
		}
	}
}

func (d Download) readPage(cursor string) (_ *oldhome.Content, next string, _ error) {
	page, err := d.Dir.Pages(d.Store, d.Key).Get(cursor)
	if err != nil {
		return nil, "", err
	}
	body, err := d.Dir.Read(page.Body)
	if err != nil {
		return nil, "", err
	}
	c := new(oldhome.Content)
	return c, page.Next, json.Unmarshal(body, c)
}

// Summary is what a first reading of an object or a database finds.
type Summary struct {
	Fingerprint
	Alarm *ops.Alarm
	// Lost has an error for each key that the cluster cannot store. The Fingerprint lacks them.
	Lost []error
}

// Summarize reads all pages.
func (d Download) Summarize() (s Summary, _ error) {
	types := map[string]string{}
	for c, err := range d.contents() {
		if err != nil {
			return s, err
		}
		if c.Alarm != nil {
			s.SetAlarm(&ops.Alarm{At: time.UnixMilli(*c.Alarm).UTC()})
		}
		for _, def := range c.Schema {
			types[def.Name] = def.Type
			s.addDefinition(def)
		}

		for _, e := range c.Keys {
			entry, err := convertEntry(e)
			if err != nil {
				s.Lost = append(s.Lost, err)
				continue
			}
			s.AddKey(entry)
		}
		for _, rows := range c.Tables {
			if err := s.addRows(rows, types[rows.Name]); err != nil {
				return s, err
			}
		}
	}
	return s, nil
}

// MayHaveData reports whether the first page has data, is not the last, or cannot be read.
func (d Download) MayHaveData() bool {
	if d.Item.Schema == "" {
		return false
	}
	if _, next, err := d.readPage(""); err != nil || next != "" {
		return true
	}
	s, err := d.Summarize()
	return err != nil || s.HasData
}

// SetAlarm adds the alarm, which may be nil.
func (s *Summary) SetAlarm(a *ops.Alarm) {
	s.Alarm = a
	if a != nil {
		s.Add("its alarm", fmt.Append(nil, a.At.UnixMilli()))
		s.HasData = true
	}
}

// AddKey adds a key of an object, unless it is one that a move adds.
func (s *Summary) AddKey(e ops.Entry) {
	if e.Key != program.OldIDKey && e.Key != nameRecord {
		s.Add("its keys", []byte(e.Key), e.Value)
		s.HasData = true
	}
}

// Keys yields those that the cluster can store, in order.
func (d Download) Keys() iter.Seq2[ops.Entry, error] {
	return func(yield func(ops.Entry, error) bool) {
		var empty *ops.Entry // it comes first in a download, and last in storage
		for c, err := range d.contents() {
			if err != nil {
				yield(ops.Entry{}, err)
				return
			}
			for _, e := range c.Keys {
				switch entry, err := convertEntry(e); {
				case err != nil:
				case e.Key == "":
					empty = &entry
				case !yield(entry, nil):
					return
				}
			}
			if len(c.Tables) > 0 { // they follow the keys
				break
			}
		}
		if empty != nil {
			yield(*empty, nil)
		}
	}
}

func convertEntry(e oldhome.Entry) (ops.Entry, error) {
	raw, err := foreign.Encode([]byte(e.Value))
	switch {
	case e.Error != "":
		err = errors.New(e.Error)
	case len(e.Key) > limit.MaxKey:
		err = fmt.Errorf("it has %d bytes, and the limit is %d", len(e.Key), limit.MaxKey)
	case len(raw) > limit.MaxValue:
		err = fmt.Errorf("its value has %d bytes, and the limit is %d", len(raw), limit.MaxValue)
	}
	if err != nil {
		return ops.Entry{}, fmt.Errorf("the key %.100q is left out: %w; change or delete it in the "+
			"old home, and download with --again", e.Key, err)
	}
	key := cmp.Or(e.Key, program.EmptyKey)
	return ops.Entry{Key: value.Text(key), Value: value.Value(raw)}, nil
}
