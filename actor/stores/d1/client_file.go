package d1

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stores"
	"github.com/ringfence/ringfence/actor/stores/d1/internal/sqlfile"
)

const (
	partBytes    = 256 << 10 // queries get their turn between two parts
	fileAttempts = 5
)

// File is SQL text of any size.
type File struct {
	// Open returns the text in UTF-8. It is called once to check it, and once for each attempt.
	Open func() (io.ReadCloser, error)
	// Progress, if set, gets the number of statements that have run. After the last, they are stored.
	Progress func(done, total int)

	before, after []string // statements that join the file's transaction
}

// FileResult is the result of RunFile.
type FileResult struct {
	Statements int
	Queries    []Result // of the statements that have columns
}

// RunFile runs a file on a database as one transaction.
func RunFile(ctx context.Context, db actor.Ref, f File) (FileResult, error) {
	o, err := outlineFile(f)
	for attempt := 0; err == nil || hasCode(err, codeFileLost) && attempt < fileAttempts; attempt++ {
		u := &upload{db: db, file: f, outline: o, part: filePart{File: rand.Text()}}
		if err = u.sendFile(ctx); err != nil {
			u.discardFile(ctx)
			continue
		}
		switch err = u.commitFile(ctx); {
		case err == nil:
			return u.result, nil
		case !hasCode(err, codeSQL) && !hasCode(err, codeFileLost):
			return FileResult{}, fmt.Errorf("%w; all of the file or none of it was applied, so "+
				"check the database before you try again", err)
		}
	}
	return FileResult{}, fmt.Errorf("%w; nothing was changed", err)
}

// readStatements returns the statements of a text without BEGIN and COMMIT, since all of it is one
// transaction.
func readStatements(r io.Reader) iter.Seq2[sqlfile.Statement, error] {
	return func(yield func(sqlfile.Statement, error) bool) {
		begun := 0 // the line of a BEGIN that is open
		for s, err := range sqlfile.Split(r) {
			switch {
			case err != nil:
			case sqlfile.IsBegin(s.SQL):
				begun = s.Line
				continue
			case sqlfile.IsCommit(s.SQL):
				begun = 0
				continue
			case sqlfile.BeginsWith(s.SQL, "BEGIN|COMMIT|END"):
				err = fmt.Errorf("line %d: a semicolon is missing after BEGIN, COMMIT or END", s.Line)
			case sqlfile.BeginsWith(s.SQL, "ROLLBACK|SAVEPOINT|RELEASE"):
				err = fmt.Errorf("line %d: all statements run as one transaction; remove ROLLBACK, "+
					"SAVEPOINT and RELEASE", s.Line)
			}
			if !yield(s, err) || err != nil {
				return
			}
		}
		if begun > 0 {
			yield(sqlfile.Statement{}, fmt.Errorf("line %d: BEGIN has no COMMIT; add one, or check "+
				"whether the file is truncated", begun))
		}
	}
}

// outline is the result of the first pass over a file.
type outline struct {
	statements int
	rebuilds   rebuilds
	// isDump says that the file begins as those of `wrangler d1 export` do, and only adds data.
	// Such a file may fill a table before it creates the parent table or its unique index, which
	// SQLite refuses even with deferred foreign keys. So it runs with them off, and the commit
	// checks them. Other files may rely on cascades.
	isDump bool
}

const clearsSequences = "DELETE FROM sqlite_sequence"

func outlineFile(f File) (o outline, _ error) {
	r, err := f.Open()
	if err != nil {
		return o, err
	}
	defer r.Close()
	for s, err := range readStatements(r) {
		if err != nil {
			return o, err
		}
		if o.statements++; o.statements == 1 {
			o.isDump = sqlfile.BeginsWith(s.SQL, "PRAGMA defer_foreign_keys = TRUE")
		} else if o.isDump {
			o.isDump = sqlfile.BeginsWith(s.SQL, "INSERT INTO") ||
				sqlfile.BeginsWith(s.SQL, "CREATE|ANALYZE") || s.SQL == clearsSequences
		}
		o.rebuilds.noteStatement(o.statements, s.SQL)
	}
	return o, nil
}

// upload is one attempt to run a file.
type upload struct {
	db      actor.Ref
	file    File
	outline outline
	part    filePart
	size    int // of part
	result  FileResult
}

func (u *upload) addStatements(texts ...string) {
	for _, text := range texts {
		u.part.Statements = append(u.part.Statements, sqlfile.Statement{SQL: text})
	}
}

func (u *upload) sendFile(ctx context.Context) error {
	r, err := u.file.Open()
	if err != nil {
		return err
	}
	defer r.Close()
	if u.addStatements(u.file.before...); u.outline.isDump {
		u.addStatements(turnsKeysOff)
	}
	for s, err := range readStatements(r) {
		if err == nil && u.size >= partBytes {
			err = u.sendPart(ctx)
		}
		if err != nil {
			return err
		}
		if u.outline.isDump && s.SQL == clearsSequences {
			// The dump cannot create that table if its last AUTOINCREMENT table was dropped.
			u.addStatements("CREATE TABLE _cf_sequence (id INTEGER PRIMARY KEY AUTOINCREMENT)",
				"DROP TABLE _cf_sequence")
		}
		u.result.Statements++
		unguarded := u.outline.rebuilds.unguarded[u.result.Statements]
		if unguarded {
			u.addStatements(turnsKeysOff)
		}
		u.part.Statements, u.size = append(u.part.Statements, s), u.size+len(s.SQL)
		if unguarded {
			u.addStatements(turnsKeysOn)
		}
	}
	if u.result.Statements != u.outline.statements {
		return errors.New("the file changed while it was read; save it completely, and try again")
	}
	u.addStatements(u.file.after...)
	return u.sendPart(ctx)
}

func (u *upload) sendPart(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, maxPartTime+time.Minute)
	defer cancel()
	u.part.Number++
	var results []Result
	if err := stores.Read(ctx, u.db, "RunPart", u.part, &results); err != nil {
		return simplifyError(err)
	}
	u.result.Queries = append(u.result.Queries, results...)
	if u.part.Statements, u.size = nil, 0; u.file.Progress != nil {
		u.file.Progress(u.result.Statements, u.outline.statements)
	}
	return nil
}

func (u *upload) commitFile(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	return simplifyError(stores.Change(ctx, u.db, "CommitFile", u.part.File, nil))
}

func (u *upload) discardFile(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	_ = u.db.Call(ctx, "DiscardFile", u.part.File, nil) // or it ends after maxFilePause
}
