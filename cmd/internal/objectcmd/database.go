package objectcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

// database reads the database of an object from a cluster. It implements pagefile.Store. All pages
// are as of one moment. If the node loses its view of that moment, reading fails with
// pagefile.ErrChanged.
type database struct {
	cl        *shell.Asker
	object    string
	facet     ops.FacetPath
	head      []byte
	view      string
	parts     []databasePart // cache, oldest first
	maxParts  int
	copied    bool
	hasFacets bool // with databases of their own
	mayCopy   bool // without first waiting long for an owner
}

// databasePart has all pages whose names are in a range.
type databasePart struct {
	from, next string // next is empty: to the end
	pages      map[string][]byte
}

// Limits on the size of one read and of the cache.
const (
	databaseMore  = 256 << 10 // bytes; the first read has only the node's limit
	databaseParts = 256
)

// Page implements pagefile.Store.
func (d *database) Page(ctx context.Context, name string) ([]byte, bool, error) {
	for i := len(d.parts) - 1; i >= 0; i-- {
		if p := &d.parts[i]; p.from <= name && (p.next == "" || name < p.next) {
			v, ok := p.pages[name]
			return v, ok, nil
		}
	}
	q := ops.PagesRequest{Object: d.object, From: []byte(name), Hold: true, View: d.view}
	q.Facet = d.facet
	q.Copy = d.mayCopy
	if len(d.parts) > 0 {
		q.Bytes = databaseMore
	}
	a, err := d.cl.Pages(ctx, q)
	if transport.CodeOf(err) == transport.CodeGone ||
		err == nil && len(d.parts) > 0 && !bytes.Equal(a.Head, d.head) {
		return nil, false, pagefile.ErrChanged
	} else if err != nil {
		return nil, false, err
	}
	d.head, d.view, d.copied = a.Head, a.View, d.copied || a.Copied
	d.hasFacets = d.hasFacets || a.FacetDatabases
	p := databasePart{name, string(a.Next), make(map[string][]byte, len(a.Pages))}
	for _, page := range a.Pages {
		p.pages[string(page.Name)] = page.Value
	}
	if d.parts = append(d.parts, p); len(d.parts) > d.maxParts {
		d.parts[0] = databasePart{} // or the array would keep its pages
		d.parts = d.parts[1:]
	}
	v, ok := p.pages[name]
	return v, ok, nil
}

// WritePages implements pagefile.Store.
func (d *database) WritePages(context.Context, []actor.Entry) error {
	return errors.New("the database is read-only")
}

const (
	databaseTries = 20
	databasePause = 50 * time.Millisecond
)

// readDatabase runs fn with an object's database, and starts over if its moment is lost.
func readDatabase(ctx context.Context, a *shell.App, cl *shell.Asker, object string,
	facet ops.FacetPath, fn func(*database) error) error {
	copied, err := readSnapshot(ctx, cl, object, facet, fn)
	if copied {
		sayCopied(a)
	}
	return err
}

// readSnapshot is readDatabase, but only reports whether it has read a replica.
func readSnapshot(ctx context.Context, cl *shell.Asker, object string, facet ops.FacetPath,
	fn func(*database) error) (copied bool, _ error) {
	for try := 1; ; try++ {
		d := &database{cl: cl, object: object, facet: facet, maxParts: databaseParts}
		if err := fn(d); !errors.Is(err, pagefile.ErrChanged) {
			return err == nil && d.copied, err
		}
		if try == databaseTries {
			return false, fmt.Errorf("cannot read a consistent snapshot of the database of %s: "+
				"its nodes keep failing", object)
		}
		if sleep.For(ctx, databasePause) != nil {
			return false, ctx.Err()
		}
	}
}
