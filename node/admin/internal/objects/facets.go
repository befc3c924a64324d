package objects

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// isGoClass reports whether a class is one of this program's. Its objects have no facets, and may
// store keys that look like a facet's. A class without code counts as a Worker's, because its data
// may have been imported before its deployment.
func (s *Service) isGoClass(class string) bool {
	return s.cfg.Host.HasClass(class) && !s.cfg.Host.IsFamily(class)
}

// keySpace is the keys and the database of an object or of one facet.
type keySpace struct {
	shard.Reader
	id   actor.ID // see stored.NestedID
	path ops.FacetPath
	// nests says that keys which look like a facet's are not its own.
	nests bool
}

// openKeySpace returns the key space that a request selects. It refuses a facet that has no data,
// or a mistyped name would look like an empty facet.
func (s *Service) openKeySpace(at place, path ops.FacetPath) (keySpace, error) {
	if len(path) == 0 {
		return keySpace{Reader: at, id: at.object, nests: !s.isGoClass(at.object.Class)}, nil
	}

	names := path.Names()
	for i, name := range names { // a name may come with its NUL, or with a single %
		names[i] = shard.EscapeNested(shard.UnescapeNested(name))
	}
	k := keySpace{at, stored.NestedID(at.object, names), ops.NewFacetPath(names), true}
	has, err := stored.HasData(at, k.id)
	if err == nil && !has {
		err = transport.Refuse(transport.CodeOther, "cannot read %.1000s: it stores nothing; "+
			"inspect lists the facets that do", k)
	}
	return k, err
}

func (k keySpace) String() string {
	return k.path.Describe(actor.ID{Class: k.id.Class, Key: shard.RootKey(k.id.Key)}.String())
}

// items is stored.Items for its own keys.
func (k keySpace) items(prefix, from string, fn func(key string, value []byte) bool) error {
	if k.nests {
		return stored.OwnItems(k, k.id, prefix, from, fn)
	}
	return stored.Items(k, k.id, prefix, from, fn)
}

// measure counts its own data, but stops counting keys at the deadline.
func (k keySpace) measure(deadline time.Time) (ops.Facet, error) {
	head, err := stored.Page(k, k.id, pagefile.HeadKey)
	if err != nil {
		return ops.Facet{}, err
	}

	f := ops.Facet{Path: k.path, Database: pagefile.SizeOf(head)}
	err = k.items("", "", func(key string, v []byte) bool {
		f.Keys++
		f.Bytes += int64(len(key) + len(v))
		f.Partial = f.Keys%256 == 0 && time.Now().After(deadline)
		return !f.Partial
	})
	return f, err
}

// listFacets adds a page of the facets below k to out. A page also ends after countTime.
func (k keySpace) listFacets(q *ops.InspectRequest, out *ops.Inspection) error {
	if !k.nests { // a Go class may have taken over the objects of a Worker
		if has, err := stored.HasNestedPages(k, k.id); !has {
			return err
		}
	}
	cursor, err := base64.RawURLEncoding.DecodeString(q.FacetCursor)
	after, rest := stored.CutPath(string(cursor))
	if err != nil || rest != "" || len(after) > maxFacetDepth {
		return fmt.Errorf("invalid cursor %.100q: pass one that an earlier inspection returned",
			q.FacetCursor)
	}

	limit := min(q.Limit, ops.InspectMax)
	if limit <= 0 {
		limit = ops.InspectDefault
	}
	deadline := time.Now().Add(countTime)
	var failed error
	err = stored.EachNested(k, k.id, after, func(path []string) bool {
		if n := len(out.Facets); n == limit || n > 0 && time.Now().After(deadline) {
			out.FacetCursor = base64.RawURLEncoding.EncodeToString([]byte(stored.JoinPath(after)))
			return false
		}
		var f ops.Facet
		f, failed = keySpace{k.Reader, stored.NestedID(k.id, path),
			slices.Concat(k.path, ops.NewFacetPath(path)), true}.measure(deadline)
		out.Facets, after = append(out.Facets, f), path
		return failed == nil
	})
	return cmp.Or(err, failed)
}

// maxFacetDepth bounds the recursion that a cursor can cause. Workers nest far less deeply.
const maxFacetDepth = 64

// summaryFacets bounds the facets whose databases a summary counts.
const summaryFacets = 200

// addFacetDatabases adds the sizes of the facets' databases to a summary.
func addFacetDatabases(r shard.Reader, id actor.ID, to *ops.Summary) error {
	if has, err := stored.HasNestedPages(r, id); !has {
		return err
	}

	var failed error
	n := 0
	err := stored.EachNested(r, id, nil, func(path []string) bool {
		if n++; n > summaryFacets {
			to.Partial = true
			return false
		}
		var head []byte
		head, failed = stored.Page(r, stored.NestedID(id, path), pagefile.HeadKey)
		to.Database += pagefile.SizeOf(head)
		return failed == nil
	})
	return cmp.Or(err, failed)
}
