package ops

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// FacetPath names a facet: first the name that its object gave, and then those of the levels below.
// It is empty for the object itself. Names are as stored, with %00 for NUL and %25 for %.
type FacetPath []value.Text

// NewFacetPath returns the path with these names.
func NewFacetPath(names []string) (p FacetPath) {
	for _, name := range names {
		p = append(p, value.Text(name))
	}
	return p
}

// Names undoes NewFacetPath.
func (p FacetPath) Names() (names []string) {
	for _, name := range p {
		names = append(names, string(name))
	}
	return names
}

// Describe names the facet of an object for people, or the object if p is empty.
func (p FacetPath) Describe(object string) string {
	text := "object " + object
	for _, name := range p {
		text = fmt.Sprintf("facet %q of %s", string(name), text)
	}
	return text
}

// Flags returns the flags that select the facet in a command.
func (p FacetPath) Flags() string {
	flags := p.Names()
	for i, name := range flags {
		flags[i] = "--facet " + ShellWord(name)
	}
	return strings.Join(flags, " ")
}

// Facet describes what a facet stores, without its own facets.
type Facet struct {
	Path     FacetPath `json:"path"`
	Keys     int       `json:"keys"`
	Bytes    int64     `json:"bytes"`              // of keys and values
	Partial  bool      `json:"partial,omitempty"`  // counting timed out; Keys and Bytes are too low
	Database int64     `json:"database,omitempty"` // bytes of its SQL database
}

// ExportedFacet has data of a facet in a line of an export. A facet may have several.
type ExportedFacet struct {
	Path    FacetPath `json:"path"`
	Storage []Entry   `json:"storage,omitempty"`
	Pages   []Page    `json:"pages,omitempty"`
}

// maxNesting bounds the bytes that a facet's path adds to a key. It has room for three levels with
// names of 256 characters, each of four bytes.
const maxNesting = 3 * (len(shard.NestedPrefix) + 4*256 + 1)

// facetStorage returns the line's entries of facets, with the keys that they have in the object.
func (e *Exported) facetStorage() (all []Entry, _ error) {
	for _, f := range e.Facets {
		if len(f.Path) == 0 || slices.ContainsFunc(f.Path.Names(), hasNUL) {
			return nil, transport.Refuse(transport.CodeOther,
				"the path %.200q of a facet is invalid: want names with %%00 for NUL", f.Path)
		}
		prefix := value.Text(stored.JoinPath(f.Path.Names()))
		for _, entry := range f.Storage {
			all = append(all, Entry{Key: prefix + entry.Key, Value: entry.Value})
		}
	}
	return all, nil
}

func hasNUL(name string) bool { return strings.Contains(name, "\x00") }

// addFacetPages adds the line's pages of facets to c.
func (e *Exported) addFacetPages(c *host.Content) error {
	c.NestedFrom = string(e.FacetPagesFrom)
	from := max(c.NestedFrom, shard.NestedPrefix)
	for _, f := range e.Facets {
		prefix := stored.JoinPath(f.Path.Names())
		for _, p := range f.Pages {
			name := prefix + string([]byte{shard.MetaPages}) + string(p.Name)
			if err := checkExportedPage(p); err != nil {
				return err
			}
			if name < from || len(prefix) > maxNesting ||
				c.NestedFrom != "" && !strings.HasPrefix(c.NestedFrom, shard.NestedPrefix) {
				return transport.Refuse(transport.CodeOther, "page %x of the facet %.200q is out "+
					"of order, or its path is too long: this is not a valid export", p.Name, f.Path)
			}
			c.NestedPages = append(c.NestedPages,
				actor.Entry{Key: name, Value: hosting.NewValue(p.Value)})
			from = name + "\x00"
		}
	}
	return nil
}
