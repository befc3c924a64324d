package objectcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/ops"
)

// ErrNoDatabase says that an object has never stored a table.
var ErrNoDatabase = errors.New("no database")

// ExportDatabase writes the database of an object or a facet to a new file, without deleted rows.
func ExportDatabase(ctx context.Context, a *shell.App, cl *shell.Asker, object string,
	facet ops.FacetPath, path string, fromCopies bool) (err error) {
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() {
		if err = cmp.Or(err, out.Sync(), out.Close()); err != nil {
			_ = os.Remove(path) // it is not complete
		}
	}()
	hasFacets := false
	download := func(to *os.File) error {
		return readDatabase(ctx, a, cl, object, facet, func(d *database) error {
			d.mayCopy = fromCopies
			p := a.NewProgress()
			defer p.Clear()
			err := copyPages(ctx, d, to, p.Show)
			hasFacets = d.hasFacets
			return err
		})
	}
	// It has the deleted rows. If the process is killed, whoever cleans up path must find it too.
	raw, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".part-*")
	if err != nil {
		return err
	}
	defer os.Remove(raw.Name())
	err = cmp.Or(download(raw), raw.Close())
	if hasFacets {
		fmt.Fprintln(a.Err, "note: its facets have databases of their own; inspect lists them, "+
			"and --facet selects one")
	}
	if err != nil {
		return err
	}
	if err = scrub(ctx, raw.Name(), path); err == nil || ctx.Err() != nil {
		return err
	}
	// A damaged database must still be exported, so that other tools can rescue its rows.
	fmt.Fprintf(a.Err, "warning: the file may contain deleted rows, because it cannot be "+
		"compacted: %v\n", err)
	_ = os.Remove(raw.Name()) // scrub has changed it
	return download(out)
}

// CopyDatabase writes the pages of an object's database over a file, as they are. It reads no
// replica in place of the owner.
func CopyDatabase(ctx context.Context, cl *shell.Asker, object, path string) error {
	out, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	copied, err := readSnapshot(ctx, cl, object, nil, func(d *database) error {
		return copyPages(ctx, d, out, func(string, ...any) {})
	})
	if copied {
		err = fmt.Errorf("the shard of %s has no owner; run `doctor`", object)
	}
	return cmp.Or(err, out.Close())
}

// copyPages writes all pages of a database over a file.
func copyPages(ctx context.Context, d *database, out *os.File, show func(string, ...any)) error {
	d.maxParts = 4 // it reads in order
	f := pagefile.New(ctx, d)
	if err := f.Begin(); err != nil {
		return err
	}
	size := f.Size()
	if size == 0 {
		return fmt.Errorf("%s has %w", d.facet.Describe(d.object), ErrNoDatabase)
	}
	if _, err := out.Seek(0, io.SeekStart); err != nil {
		return err
	}
	page := make([]byte, pagefile.PageSize)
	for at := int64(0); at < size; at += pagefile.PageSize {
		if _, err := f.ReadAt(page, at); err != nil {
			return err
		}
		if _, err := out.Write(page); err != nil {
			return err
		}
		show("exported %d of %d MiB", at>>20, size>>20)
	}
	return out.Truncate(size)
}

// scrub copies the live content of a database into an empty file.
func scrub(ctx context.Context, from, to string) error {
	local, err := pagefile.OpenLocal(ctx, from)
	if err != nil {
		return err
	}
	defer local.Close()
	s, ok := local.(pagefile.Scrubber)
	if !ok {
		return errors.ErrUnsupported
	}
	if to, err = filepath.Abs(to); err != nil { // SQLite takes "file:…" and ":memory:" for no path
		return err
	}
	return s.Scrub(to)
}
