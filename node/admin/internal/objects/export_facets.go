package objects

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/ops"
)

// facetJSON is an ops.ExportedFacet whose values are JSON already.
type facetJSON struct {
	Path    ops.FacetPath `json:"path"`
	Storage []entryJSON   `json:"storage,omitempty"`
	Pages   []ops.Page    `json:"pages,omitempty"`
}

// nestedCursor begins an ops.DatabaseCursor within the pages of facets. It is longer than any name
// of a page. A field of its own would be dropped by older commands, which pass the cursor back.
const nestedCursor = "of facets:"

// lastFacet returns the last of the facets, after appending one if that has another path.
func lastFacet(facets *[]facetJSON, names []string) *facetJSON {
	path := ops.NewFacetPath(names)
	if n := len(*facets); n == 0 || !slices.Equal((*facets)[n-1].Path, path) {
		*facets = append(*facets, facetJSON{Path: path})
	}
	return &(*facets)[len(*facets)-1]
}

// splitFacets separates the entries of facets from the object's own.
func splitFacets(entries []entryJSON) (own []entryJSON, facets []facetJSON) {
	own = make([]entryJSON, 0, len(entries))
	for _, e := range entries {
		path, key := stored.CutPath(string(e.Key))
		if len(path) == 0 {
			own = append(own, e)
			continue
		}
		e.Key = value.Text(key)
		f := lastFacet(&facets, path)
		f.Storage = append(f.Storage, e)
	}
	return own, facets
}

// facetPageLines returns at least one line with pages of facets, and more until they have room
// bytes. Each fits into a batch. next is the cursor after them, or nil if no page is left.
func facetPageLines(k keySpace, from string, moreWork bool,
	room int) (lines []json.RawMessage, next []byte, _ error) {
	for {
		line := exportedJSON{Object: k.id.String(), Part: true, Storage: []entryJSON{},
			FacetPagesFrom: []byte(from), ExportedWork: ops.ExportedWork{MoreWork: moreWork}}
		n, size := 0, 0
		err := stored.NestedPages(k, k.id, from, func(name string, page []byte) bool {
			if line.MorePages = n == partKeys || size >= partBytes; line.MorePages {
				return false
			}
			path, record := stored.CutPath(name)
			f := lastFacet(&line.Facets, path)
			f.Pages = append(f.Pages, ops.Page{Name: []byte(record[1:]), Value: bytes.Clone(page)})
			n++
			size += len(line.Object) + len(name) + len(page)
			from = name + "\x00"
			return true
		})
		if err != nil {
			return nil, nil, err
		}
		b, err := encodeJSON(&line)
		if err != nil {
			return nil, nil, err
		}

		lines, room = append(lines, b), room-len(b)
		if !line.MorePages {
			return lines, nil, nil
		} else if room <= 0 {
			return lines, []byte(nestedCursor + from), nil
		}
	}
}
