package admin

import (
	"bytes"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// PagesRequest asks for the pages of an object's database, starting at From. See package pagefile
// for the names.
type PagesRequest struct {
	Object string `json:"object"`
	From   []byte `json:"from,omitempty"`
	Bytes  int    `json:"bytes,omitempty"` // soft size limit; 0: as many as fit
	MayCopy
}

// Pages is the response to a PagesRequest.
type Pages struct {
	// Head changes whenever the database does. It is null if there is no database.
	Head   []byte `json:"head"`
	Pages  []Page `json:"pages"`
	Next   []byte `json:"next,omitempty"`   // the first unread page; nil if there is none
	Copied bool   `json:"copied,omitempty"` // the shard has no owner: a copy was read
}

// Page is a page of a database as it is stored.
type Page struct {
	Name  []byte `json:"name"`
	Value []byte `json:"value"`
}

// pagesBytes bounds the pages of an answer.
const pagesBytes = 4 << 20

func (a *Admin) pages(at place, body []byte) ([]byte, error) {
	var q PagesRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	id, err := actor.ParseID(q.Object)
	if err != nil {
		return nil, err
	}
	if q.Bytes <= 0 || q.Bytes > pagesBytes {
		q.Bytes = pagesBytes
	}
	out, err := readPages(at, id, string(q.From), q.Bytes)
	if err != nil {
		return nil, err
	}
	out.Copied = at.token == 0
	return encodeJSON(out)
}

// readPages reads a consistent set of pages. It retries until the head page is the same before and
// after.
func readPages(r shard.Reader, id actor.ID, from string, size int) (*Pages, error) {
	head, err := stored.Page(r, id, pagefile.HeadKey)
	for range exportTries {
		if err != nil {
			return nil, err
		}
		out, left := &Pages{Head: head, Pages: []Page{}}, size
		err = stored.Pages(r, id, from, func(name string, v []byte) bool {
			if left <= 0 {
				out.Next = []byte(name)
				return false
			}
			left -= len(name) + len(v)
			out.Pages = append(out.Pages, Page{[]byte(name), bytes.Clone(v)})
			return true
		})
		if err != nil {
			return nil, err
		}
		head, err = stored.Page(r, id, pagefile.HeadKey)
		if err == nil && bytes.Equal(head, out.Head) {
			return out, nil
		}
	}
	return nil, transport.Refuse(transport.CodeBusy,
		"the database of object %v changes too fast to be read; ask again", id)
}
