package admin

import (
	"bytes"
	"encoding/json"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// DatabaseCursor is the position of an export in the database of an object.
type DatabaseCursor struct {
	From  []byte `json:"from"`
	Head  []byte `json:"head"`            // head page of the state being exported
	Tries int    `json:"tries,omitempty"` // how often the database has changed meanwhile
}

// exportAll returns the next lines of an object: first its storage, then its database. The two are
// consistent with each other if they fit into one response. So an object of up to exportBytes must
// come in one. Otherwise its database could be newer than its idempotency records, and a call that
// is retried after an import would take effect twice.
func exportAll(r shard.Reader, id actor.ID,
	after *ExportCursor) (lines []json.RawMessage, next *ExportCursor, err error) {
	next = &ExportCursor{Class: id.Class, Key: id.Key}
	if after.Database != nil {
		lines, next.Database, err = exportDatabase(r, id, *after.Database)
		if next.Database == nil {
			next = nil
		}
		return lines, next, err
	}
	for range exportTries {
		head, err := stored.Page(r, id, pagefile.HeadKey)
		if err != nil {
			return nil, nil, err
		}
		lines, from, err := exportObject(r, id, string(after.From), head != nil)
		if err != nil {
			return nil, nil, err
		}
		if from != nil {
			next.From = *from
			return lines, next, nil
		}
		if head == nil {
			if head, err = stored.Page(r, id, pagefile.HeadKey); err != nil || head == nil {
				return lines, nil, err
			}
			continue // an event has created the database in between
		}
		room := exportBytes
		for _, line := range lines {
			room -= len(line)
		}
		p, err := readPages(r, id, "", max(room, pagesBytes))
		if err != nil {
			return nil, nil, err
		}
		if !bytes.Equal(p.Head, head) {
			continue // an event has written both in between
		}
		more, err := pageLines(id, p.Pages, p.Next != nil)
		if err != nil {
			return nil, nil, err
		}
		if lines = append(lines, more...); p.Next == nil {
			return lines, nil, nil
		}
		next.Database = &DatabaseCursor{From: p.Next, Head: head}
		return lines, next, nil
	}
	return nil, nil, transport.Refuse(transport.CodeBusy,
		"object %v changes too fast to be read; ask again", id)
}

// exportDatabase returns the next lines of a database that does not fit into one response. If the
// database has changed since the previous response, the export restarts: pages of two states would
// make a corrupt database.
func exportDatabase(r shard.Reader, id actor.ID,
	at DatabaseCursor) (lines []json.RawMessage, next *DatabaseCursor, err error) {
	p, err := readPages(r, id, string(at.From), pagesBytes)
	if err != nil {
		return nil, nil, err
	}
	if !bytes.Equal(p.Head, at.Head) {
		if at.Tries++; at.Tries == exportTries {
			return nil, nil, transport.Refuse(transport.CodeOther, "the database of object %v "+
				"changes too fast to be exported: the object has more than %d MiB, and needs a "+
				"moment in which nobody writes", id, exportBytes>>20)
		}
		if p, err = readPages(r, id, "", pagesBytes); err != nil {
			return nil, nil, err
		}
		if p.Head == nil { // it was deleted
			p.Pages = []Page{{Name: []byte(pagefile.HeadKey)}}
		}
	}
	if lines, err = pageLines(id, p.Pages, p.Next != nil); err == nil && p.Next != nil {
		next = &DatabaseCursor{p.Next, p.Head, at.Tries}
	}
	return lines, next, err
}

// pageLines returns lines with pages. Each fits into a batch. more says that other pages follow.
func pageLines(id actor.ID, pages []Page, more bool) (lines []json.RawMessage, err error) {
	for len(pages) > 0 {
		n, size := 0, 0
		for n < len(pages) && n < partKeys && size < partBytes {
			size += len(pages[n].Value)
			n++
		}
		b, err := encodeJSON(&exportedJSON{Object: id.String(), Part: true, Storage: []entryJSON{},
			Pages: pages[:n], MorePages: more || n < len(pages)})
		if err != nil {
			return nil, err
		}
		lines, pages = append(lines, b), pages[n:]
	}
	return lines, nil
}

// pagesOf adds the pages of a line to c.
func pagesOf(pages []Page, c *host.Content) error {
	for i, p := range pages {
		if len(p.Name) == 0 || len(p.Name) > 8 || len(p.Value) > pagefile.PageSize {
			return transport.Refuse(transport.CodeOther,
				"page %.20x of a database has %d bytes: this is not a valid export",
				p.Name, len(p.Value))
		}
		if i == 0 && string(p.Name) == pagefile.HeadKey {
			c.NewPages = true
			if len(p.Value) == 0 {
				continue
			}
		}
		c.Pages = append(c.Pages, actor.Entry{Key: string(p.Name), Value: actor.NewValue(p.Value)})
	}
	return nil
}
