package objects

import (
	"bytes"
	"context"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/shard"
)

// pagesBytes bounds the pages of an answer.
const pagesBytes = 4 << 20

func (s *Service) pages(_ context.Context, at place, body []byte) ([]byte, error) {
	var q ops.PagesRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	id := at.object
	if q.Bytes <= 0 || q.Bytes > pagesBytes {
		q.Bytes = pagesBytes
	}
	if err := checkFinished(at, id); err != nil {
		return nil, err
	}
	space, err := s.openKeySpace(at, q.Facet)
	if err != nil {
		return nil, err
	}
	out, err := readPages(at, space.id, string(q.From), q.Bytes)
	if err == nil && q.View == "" {
		out.FacetDatabases, err = stored.HasNestedPages(at, space.id)
	}
	if err != nil {
		return nil, err
	}
	out.Copied, out.View = at.token == 0, q.View
	if q.Hold && out.Next != nil {
		out.View = s.views.keep(s.cfg.Node, at)
	}
	return encodeJSON(out)
}

// readPages reads pages until they have size bytes.
func readPages(r shard.Reader, id actor.ID, from string, size int) (*ops.Pages, error) {
	head, err := stored.Page(r, id, pagefile.HeadKey)
	if err != nil {
		return nil, err
	}
	out := &ops.Pages{Head: head, Pages: []ops.Page{}}
	return out, stored.Pages(r, id, from, func(name string, v []byte) bool {
		if size <= 0 {
			out.Next = []byte(name)
			return false
		}
		size -= len(name) + len(v)
		out.Pages = append(out.Pages, ops.Page{Name: []byte(name), Value: bytes.Clone(v)})
		return true
	})
}

// checkFinished returns an error if an import or a rewind may have stored only a part of an object.
func checkFinished(r shard.Reader, id actor.ID) error {
	if err := checkOpen(r, id); err != nil {
		return err
	}
	unfinished, err := stored.Unfinished(r, id)
	if unfinished {
		err = fmt.Errorf("an import has stored only a part of %v; "+
			"if the import has ended, repeat it or delete the object", id)
	}
	return err
}
