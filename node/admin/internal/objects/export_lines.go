package objects

import (
	"encoding/json"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/shard"
)

// exportedJSON is an Exported whose values are JSON already.
type exportedJSON struct {
	Object       string      `json:"object"`
	Part         bool        `json:"part,omitempty"`
	Next         *value.Text `json:"next,omitempty"`
	StateVersion int         `json:"state_version,omitempty"`
	Alarm        *ops.Alarm  `json:"alarm,omitempty"`
	Idempotent   []ops.Entry `json:"idempotent,omitempty"`
	Storage      []entryJSON `json:"storage"`
	Pages        []ops.Page  `json:"pages,omitempty"`
	MorePages    bool        `json:"more_pages,omitempty"`

	Facets         []facetJSON `json:"facets,omitempty"`
	FacetPagesFrom []byte      `json:"facet_pages_from,omitempty"`
	ops.ExportedWork
}

type entryJSON struct {
	Key   value.Text      `json:"key"`
	Value json.RawMessage `json:"value"`
	size  int             // as it is stored
}

// Bounds of a line, so that an import can store it in one batch.
const (
	partKeys  = 4096
	partBytes = 2 << 20 // not counting its last value
)

// exportLines returns the next lines of the cursor's object: first its storage, then its database
// and those of its facets, then its schedules and messages. They have about room bytes. next is nil
// after the last line. r must not change meanwhile. For nests, see keySpace.
func exportLines(r shard.Reader, from *ops.ExportCursor, nests bool, now int64,
	room int) (lines []json.RawMessage, next *ops.ExportCursor, err error) {
	id := actor.ID{Class: from.Class, Key: from.Key}
	if err := checkFinished(r, id); err != nil {
		return nil, nil, err
	}
	if from.Work != nil {
		return workLines(r, id, from.Work, room)
	}
	records, err := stored.ReadRecords(r, id)
	if err != nil {
		return nil, nil, err
	}
	var w ops.ExportedWork
	expired := false
	if records.Work {
		if !from.WithinObject() { // an export that has begun is of that moment
			expired, err = work.Stored(r, id).Expired(now)
		}
		if err == nil {
			w, err = firstWork(r, id, expired)
		}
	}
	if err == nil {
		w.CopySince, err = readCopySince(r, id)
	}
	switch {
	case err != nil:
	case !expired:
		lines, next, err = dataLines(keySpace{Reader: r, id: id, nests: nests}, from, &records, w,
			room)
	case w.MoreWork || len(w.Messages) > 0:
		lines = make([]json.RawMessage, 1)
		lines[0], err = encodeJSON(&exportedJSON{Object: id.String(), Storage: []entryJSON{},
			ExportedWork: w})
	}
	if err != nil || next != nil || !w.MoreWork {
		return lines, next, err
	}
	for _, line := range lines {
		room -= len(line)
	}
	more, next, err := workLines(r, id, &ops.WorkCursor{Messages: expired}, room)
	return append(lines, more...), next, err
}

// dataLines is exportLines for the storage and the databases. w goes into the object's first line.
func dataLines(k keySpace, from *ops.ExportCursor, records *stored.Records, w ops.ExportedWork,
	room int) (lines []json.RawMessage, next *ops.ExportCursor, err error) {
	head, err := stored.Page(k, k.id, pagefile.HeadKey)
	if err != nil {
		return nil, nil, err
	}
	hasNested, err := stored.HasNestedPages(k, k.id)
	if err != nil {
		return nil, nil, err
	}
	add := func(more []json.RawMessage) {
		for _, line := range more {
			lines, room = append(lines, line), room-len(line)
		}
	}

	var at ops.DatabaseCursor
	if from.Database == nil {
		hasPages := head != nil || hasNested
		first, key, err := storageLines(k, string(from.From), records, w, hasPages, room)
		if key != nil {
			next = &ops.ExportCursor{Class: k.id.Class, Key: k.id.Key, From: *key}
		}
		if err != nil || next != nil || !hasPages {
			return first, next, err
		}
		add(first)
	} else {
		at = *from.Database
	}

	nestedFrom, isNested := strings.CutPrefix(string(at.From), nestedCursor)
	if !isNested {
		p, err := readPages(k, k.id, string(at.From), max(room, partBytes))
		if err != nil {
			return nil, nil, err
		}
		if head == nil { // an empty head says that the object itself has no database
			p = &ops.Pages{Pages: []ops.Page{{Name: []byte(pagefile.HeadKey)}}}
		}
		own, err := pageLines(k.id, p.Pages, p.Next != nil || hasNested, w.MoreWork)
		if err != nil {
			return nil, nil, err
		}
		add(own)
		at.From, nestedFrom = p.Next, ""
	}
	if hasNested && (isNested || at.From == nil) {
		var nested []json.RawMessage
		if nested, at.From, err = facetPageLines(k, nestedFrom, w.MoreWork, room); err != nil {
			return nil, nil, err
		}
		add(nested)
	} else if isNested {
		at.From = nil
	}
	if at.From != nil {
		next = &ops.ExportCursor{Class: k.id.Class, Key: k.id.Key, Database: &at}
	}
	return lines, next, nil
}

// storageLines returns the lines with an object's records and storage, from the key from on. next
// is the first key that they lack. database says that lines with pages follow.
func storageLines(k keySpace, from string, records *stored.Records, w ops.ExportedWork,
	database bool, room int) (lines []json.RawMessage, next *value.Text, err error) {
	id := k.id
	entries, next, err := readEntries(keySpace{Reader: k, id: id}, "", from, 0, room)
	if err != nil {
		return nil, nil, err
	}
	part := exportedJSON{Object: id.String(), Part: true, MorePages: database,
		ExportedWork: ops.ExportedWork{MoreWork: w.MoreWork}}
	line := part
	if from == "" {
		if len(entries) == 0 && records.None() && !database {
			return nil, nil, nil
		}
		line.Part, line.ExportedWork = false, w
		line.StateVersion, line.Alarm = records.Version, alarmOf(records.Alarm)
		for _, r := range records.Replies {
			line.Idempotent = append(line.Idempotent,
				ops.Entry{Key: value.Text(r.Key), Value: r.Value})
		}
	}
	for first := true; first || len(entries) > 0; first = false {
		n, size := 0, 0
		for _, e := range line.Idempotent {
			size += len(line.Object) + len(e.Key) + len(e.Value)
		}
		for n < len(entries) && n < partKeys && size < partBytes {
			size += len(line.Object) + entries[n].size // a batch has the name with each key
			n++
		}
		line.Storage, entries = entries[:n:n], entries[n:]
		if k.nests {
			line.Storage, line.Facets = splitFacets(line.Storage)
		}
		line.Next = next
		if len(entries) > 0 {
			line.Next = &entries[0].Key
		}
		b, err := encodeJSON(&line)
		if err != nil {
			return nil, nil, err
		}
		lines, line = append(lines, b), part
	}
	return lines, next, nil
}

// pageLines returns lines with pages. Each fits into a batch. more says that other pages follow.
func pageLines(id actor.ID, pages []ops.Page,
	more, moreWork bool) (lines []json.RawMessage, err error) {
	for len(pages) > 0 {
		n, size := 0, 0
		for n < len(pages) && n < partKeys && size < partBytes {
			size += len(id.Class) + len(id.Key) + len(pages[n].Value)
			n++
		}
		b, err := encodeJSON(&exportedJSON{Object: id.String(), Part: true, Storage: []entryJSON{},
			Pages: pages[:n], MorePages: more || n < len(pages),
			ExportedWork: ops.ExportedWork{MoreWork: moreWork}})
		if err != nil {
			return nil, err
		}
		lines, pages = append(lines, b), pages[n:]
	}
	return lines, nil
}
