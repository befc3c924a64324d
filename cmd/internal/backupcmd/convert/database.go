package convert

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/ops"
)

// Parts of SQLite's header.
const (
	magic         = "SQLite format 3\x00"
	userVersionAt = 60
)

// CopyDatabase gives the object the SQLite file in r, and leaves that file unchanged. If it has a
// path, the log or journal beside it counts too: the file alone may lack the latest commits.
func (o *Object) CopyDatabase(ctx context.Context, r io.Reader, path string) error {
	head, err := io.ReadAll(io.LimitReader(r, int64(len(magic))))
	if err != nil {
		return err
	}
	if string(head) != magic {
		return errors.New("it is not a SQLite database; unpack an archive first, import an " +
			"export without --db, and load a D1 dump with d1 execute --file")
	}
	if err := o.makeDir(); err != nil {
		return err
	}
	if err := writeFile(o.path(), io.MultiReader(bytes.NewReader(head), r)); err != nil {
		return err
	}
	switch target, err := filepath.EvalSymlinks(path); {
	case path == "" || errors.Is(err, fs.ErrNotExist): // a pipe
	case err != nil:
		return fmt.Errorf("cannot look for its log: %w", err)
	default:
		if err := cmp.Or(o.copyLog(target, "-wal"), o.copyLog(target, "-journal")); err != nil {
			return err
		}
	}
	o.db, err = pagefile.OpenLocal(ctx, o.path())
	return err
}

func (o *Object) copyLog(path, suffix string) error {
	f, err := os.Open(path + suffix)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer f.Close()
	return writeFile(o.path()+suffix, f)
}

func writeFile(path string, r io.Reader) error {
	f, err := os.Create(path)
	if err == nil {
		_, err = io.Copy(f, r)
		err = cmp.Or(err, f.Close())
	}
	return explainTemp(err)
}

func (o *Object) runSQL(ctx context.Context, statements string) (err error) {
	if o.db == nil {
		if err := o.makeDir(); err != nil {
			return err
		}
		if o.db, err = pagefile.OpenLocal(ctx, o.path()); err != nil {
			return err
		}
	}
	if err := o.db.Run(statements); err != nil {
		return fmt.Errorf("cannot run %.60q: %w", statements, err)
	}
	return nil
}

func (o *Object) finishDatabase(ctx context.Context) error {
	warnings, err := o.db.Finish()
	err = cmp.Or(err, o.db.Close())
	o.db = nil
	if err != nil {
		return err
	}
	o.export.Warnings = append(o.export.Warnings, warnings...)
	return o.AddPages(ctx, o.path())
}

// AddPages gives the object a database that has the form that objects use. It changes the file.
// Call it after the last AddKeys.
func (o *Object) AddPages(ctx context.Context, path string) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil || st.Size() == 0 {
		return err
	}
	if st.Size()%pagefile.PageSize != 0 { // SQLite reads the missing bytes as zeros
		return errors.New("the database is truncated; copy it again")
	}
	if !o.HasSteps {
		if _, err := f.WriteAt(make([]byte, 4), userVersionAt); err != nil {
			return err
		}
	}
	for e, err := range pagefile.Split(f, st.Size(), !o.LongTimes) {
		if maxBytes, _ := o.findLimits(); err == nil && o.size >= maxBytes {
			err = cmp.Or(context.Cause(ctx), o.flushPart())
		}
		if err != nil {
			return err
		}
		page := ops.Page{Name: []byte(e.Key), Value: hosting.SharedBytes(e.Value)}
		o.line.Pages, o.size = append(o.line.Pages, page), o.size+len(page.Value)
	}
	return nil
}
