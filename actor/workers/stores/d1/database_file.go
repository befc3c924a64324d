package d1

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/sqlmode"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqlfile"
)

const (
	maxPartTime = 15 * time.Minute
	// maxFilePause is shorter than maxWriteWait, so that a command that has died fails no write.
	maxFilePause = 15 * time.Second
	maxWriteWait = 20 * time.Second
)

var errFileLost = actor.Fail(codeFileLost, "the database has moved, or has waited too long for "+
	"the rest of the file; try again")

// filePart is a part of a file.
type filePart struct {
	File       string              `json:"file"`   // random for each attempt
	Number     int                 `json:"number"` // from 1
	Statements []sqlfile.Statement `json:"statements"`
	// Dump says that the file may be one of several, so that parent tables may come later, and that
	// the tables that it creates get the rows that they had, even those without a parent.
	Dump bool `json:"dump,omitempty"`
}

// fileRun is a file that a client is sending.
type fileRun struct {
	id     string
	script *sqlite.Script // nil: the file has ended
	ended  chan struct{}
	// The last part, whose call may be repeated.
	part    int
	ranAt   time.Time
	results []Result
	err     error
}

func (f *fileRun) end() {
	if f.script != nil {
		f.script.Discard()
		f.script, f.results = nil, nil
		close(f.ended)
	}
}

func (f *fileRun) endIfAbandoned() {
	if f.script != nil && time.Since(f.ranAt) >= maxFilePause {
		f.end()
	}
}

// awaitFile waits until no file runs. A write in its middle would make it fail, and then a busy
// database could never be migrated.
func (d *database) awaitFile(ctx context.Context) error {
	deadline := time.Now().Add(maxWriteWait)
	for d.file.endIfAbandoned(); d.file.script != nil; d.file.endIfAbandoned() {
		if !time.Now().Before(deadline) {
			return actor.Fail(codeBusy, "cannot write: the database is importing a file; "+
				"try again when that has ended")
		}
		ended := d.file.ended
		pause := min(time.Until(deadline), maxFilePause-time.Since(d.file.ranAt))
		err := d.state.Await(ctx, func(ctx context.Context) error {
			select {
			case <-ended:
			case <-time.After(pause):
			case <-ctx.Done():
			}
			return ctx.Err()
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// RunPart runs the next part of a file, and returns the results that have columns. The first part
// begins the file. It stores nothing, and may be repeated.
func (d *database) RunPart(ctx context.Context, p filePart) ([]Result, error) {
	f := &d.file
	if p.File != f.id && p.Number == 1 {
		if err := d.awaitFile(ctx); err != nil {
			return nil, err
		}
		script, err := d.db.BeginScript(ctx)
		if err != nil {
			return nil, err
		}
		if p.Dump {
			sqlmode.Of(script).AllowMissingParents()
			sqlmode.Of(script).AllowOrphansInNewTables()
		}
		*f = fileRun{id: p.File, script: script, ended: make(chan struct{})}
	}
	switch {
	case p.File == f.id && p.Number == f.part:
		return f.results, f.err
	case p.File != f.id || p.Number != f.part+1 || f.script == nil:
		return nil, errFileLost
	}
	f.results, f.err = runOnScript(ctx, f.script, p.Statements)
	f.part, f.ranAt = p.Number, time.Now()
	if f.err != nil {
		f.end()
	}
	return f.results, f.err
}

func runOnScript(ctx context.Context, script *sqlite.Script,
	statements []sqlfile.Statement) (results []Result, _ error) {
	ctx, cancel := context.WithTimeout(ctx, maxPartTime)
	defer cancel()
	room := maxRowBytes
	for _, s := range statements {
		t, err := script.Table(ctx, max(room, 1), s.SQL)
		if err != nil {
			return nil, explainFailure(codeSQL, nameLine(s, err), err)
		}
		if len(t.Columns) > 0 {
			results = append(results, Result{Columns: t.Columns, Rows: repairTexts(t.Rows)})
			room -= measureRows(t.Rows)
		}
	}
	return results, nil
}

// nameLine returns the prefix for the error of a statement.
func nameLine(s sqlfile.Statement, err error) string {
	if s.Line == 0 { // the client has added it
		return ""
	}
	if e, ok := errors.AsType[*sqlite.Error](err); ok {
		s.Line += sqlfile.CountLines(s.SQL[:min(e.Position, len(s.SQL))])
	}
	return fmt.Sprintf("line %d: ", s.Line)
}

// measureRows estimates the bytes of rows as package sqlite does.
func measureRows(rows [][]any) (size int) {
	for _, row := range rows {
		for _, v := range row {
			text, _ := v.(string)
			blob, _ := v.([]byte)
			size += 16 + len(text) + len(blob)
		}
	}
	return size
}

// CommitFile makes all parts of a file take effect, once.
func (d *database) CommitFile(ctx context.Context, w stores.Write[string]) error {
	_, err := stores.Apply(ctx, d.ledger, w, func(ctx context.Context, id string) (struct{}, error) {
		if id != d.file.id || d.file.script == nil {
			return struct{}{}, errFileLost
		}
		defer d.file.end()
		return struct{}{}, explainFailure(codeSQL, "", d.file.script.Commit(ctx))
	})
	if err != nil {
		return err
	}
	// Only now, because it syncs: the commit and its entry in the ledger must be one batch.
	return sqlmode.Of(d.db).Checkpoint(ctx)
}

// DiscardFile ends a file without effect, so that writes need not wait for it.
func (d *database) DiscardFile(_ context.Context, id string) error {
	if id == d.file.id {
		d.file.end()
	}
	return nil
}
