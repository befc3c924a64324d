package d1

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqlfile"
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
	// Warn, if set, gets what the user should know about a file that has run.
	Warn func(text string)
	// MigrationsTable, if set, names the table of Migrations. A dump may repeat its rows.
	MigrationsTable string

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
		u := &upload{db: db, file: f, outline: o, part: filePart{File: rand.Text(), Dump: o.isDump()}}
		if err = u.sendFile(ctx); err != nil {
			u.discardFile(ctx)
			continue
		}
		switch err = u.commitFile(ctx); {
		case err == nil:
			u.reportWarnings(ctx)
			return u.result, nil
		case hasCode(err, codeSQL) && o.cascades.enable():
			err = nil
		case hasCode(err, codeSQL) && o.isDump():
			err = fmt.Errorf("%w; import the rows of the parent first, or join the files", err)
		case !hasCode(err, codeSQL) && !hasCode(err, codeFileLost):
			return FileResult{}, fmt.Errorf("%w; all of the file or none of it was applied, so "+
				"check the database before you try again", err)
		}
	}
	return FileResult{}, fmt.Errorf("%w; nothing was changed%s", err, o.dump.suggestImport(db, err))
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

// upload is one attempt to run a file.
type upload struct {
	db      actor.Ref
	file    File
	outline *outline
	part    filePart
	size    int // of part
	result  FileResult
}

func (u *upload) addStatements(texts ...string) {
	u.part.Statements = append(u.part.Statements, listStatements(texts...)...)
}

func (u *upload) sendFile(ctx context.Context) error {
	r, err := u.file.Open()
	if err != nil {
		return err
	}
	defer r.Close()
	u.addStatements(u.file.before...)
	if u.outline.isDump() {
		u.addStatements(turnsKeysOff)
	}
	editor := u.outline.newEditor()
	for s, err := range readStatements(r) {
		if err == nil && u.size >= partBytes {
			err = u.sendPart(ctx)
		}
		if err != nil {
			return err
		}
		u.result.Statements++
		for _, s := range editor.editStatement(u.result.Statements, s) {
			u.part.Statements, u.size = append(u.part.Statements, s), u.size+len(s.SQL)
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
	u.part.Statements, u.size = nil, 0
	if u.file.Progress != nil {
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

const listsMissingParents = `SELECT DISTINCT k."table" FROM sqlite_schema s,
	pragma_foreign_key_list(s.name) k WHERE s.type = 'table' AND s.rootpage > 0
	AND k."table" COLLATE NOCASE NOT IN (SELECT name FROM sqlite_schema)`

const countsOrphans = `SELECT "table", parent, count(*) FROM pragma_foreign_key_check(?)
	WHERE parent COLLATE NOCASE IN (SELECT name FROM sqlite_schema) GROUP BY parent`

func (u *upload) reportWarnings(ctx context.Context) {
	warn, o := u.file.Warn, u.outline
	if warn == nil {
		return
	}
	if o.cascades.enabled {
		warn("PRAGMA foreign_keys = OFF would have left rows without their parent, so DELETE and " +
			"UPDATE have cascaded, as on Cloudflare")
	}
	if o.notUTF8 != nil {
		warn(fmt.Sprintf("line %d is the first with text that is not UTF-8; its bytes were stored "+
			"unchanged", o.notUTF8.Line))
	}
	if !o.isDump() {
		return
	}
	if found, err := Run(ctx, u.db, Statement{SQL: listsMissingParents}); err == nil {
		for _, row := range found[0].Rows {
			warn(fmt.Sprintf("foreign keys refer to the table %q, which does not exist yet; "+
				"import it too", row[0]))
		}
	}

	// One query for each table, because that of a table whose keys are beyond checking fails.
	for _, table := range slices.Sorted(maps.Keys(o.dump.created)) {
		found, err := Run(ctx, u.db, Statement{countsOrphans, Values{table}})
		if err != nil {
			continue
		}
		for _, row := range found[0].Rows {
			rows := fmt.Sprint(row[2], " rows")
			if rows == "1 rows" {
				rows = "1 row"
			}
			warn(fmt.Sprintf("the table %q has %s without a parent in %q, as in the dump; "+
				"PRAGMA foreign_key_check lists them", row[0], rows, row[1]))
		}
	}
}
