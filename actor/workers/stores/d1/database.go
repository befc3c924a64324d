package d1

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/sqlerror"
	"github.com/ringfence/ringfence/actor/internal/sqlmode"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqlfile"
)

// Class is the class of databases. It is interleaved so that writes can wait for a file.
var Class = actor.Define(binding.ClassD1, newDatabase, actor.Internal(), actor.Interleaved())

const (
	maxRowBytes  = 30 << 20 // of the results of one call
	maxBatchTime = 30 * time.Second
)

// The codes of failures, some of which runtime/d1.js knows.
const (
	codeSQL       = "sql"
	codeStatement = "statement-" // and its number in the batch, from 1
	codeWrites    = "writes"     // Query was given a statement that may write
	codeBusy      = "busy"
	codeFileLost  = "file-lost"
)

// Statement is an entry of a batch. If SQL has several statements, Params belong to the last.
type Statement struct {
	SQL    string `json:"sql"`
	Params Values `json:"params,omitempty"`
}

// Result is the result of a Statement.
type Result struct {
	Columns   []string `json:"columns,omitempty"`
	Rows      []Values `json:"rows,omitempty"`
	Changes   int64    `json:"changes,omitempty"` // includes the rows of triggers and cascades
	LastRowID int64    `json:"id,omitempty"`
	Changed   bool     `json:"changed,omitempty"`
	Size      int64    `json:"size,omitempty"` // of the database after the batch
	Millis    float64  `json:"ms,omitempty"`   // an equal share of the batch's time
}

type database struct {
	state  *actor.State
	db     *sqlite.DB
	ledger *stores.Ledger
	file   fileRun // the current or last one
}

func newDatabase(ctx context.Context, s *actor.State) (*database, error) {
	db, err := sqlite.Open(ctx, s)
	if err != nil {
		return nil, err
	}
	sqlmode.Of(db).AllowQuotedText()
	sqlmode.Of(db).AllowPragmas()
	sqlmode.Of(db).ActAsConnection()
	db.AllowLargeChanges()
	return &database{state: s, db: db, ledger: stores.NewLedger(s.Storage())}, nil
}

// Query runs a batch that only reads. Callers repeat it freely, so it refuses any other.
func (d *database) Query(ctx context.Context, batch []Statement) ([]Result, error) {
	if !isReadOnly(batch) {
		return nil, actor.Fail(codeWrites, "cannot query: a statement may write; call Execute")
	}
	d.file.endIfAbandoned()
	return d.runBatch(ctx, batch)
}

// Execute runs a batch once, as one transaction.
func (d *database) Execute(ctx context.Context, w stores.Write[[]Statement]) ([]Result, error) {
	if err := d.awaitFile(ctx); err != nil {
		return nil, err
	}
	return stores.Apply(ctx, d.ledger, w, d.runBatch)
}

func isReadOnly(batch []Statement) bool {
	for _, s := range batch {
		if !sqlfile.IsQuery(s.SQL) {
			return false
		}
	}
	return true
}

func (d *database) runBatch(ctx context.Context, batch []Statement) ([]Result, error) {
	var statements []sqlite.Statement
	var numbers []int
	for i, s := range batch {
		if !sqlfile.IsBlank(s.SQL) {
			statements = append(statements, sqlite.Statement{Query: s.SQL, Args: bindReals(s.Params)})
			numbers = append(numbers, i+1)
		}
	}
	if len(statements) == 0 {
		return nil, actor.Fail(codeSQL, "No SQL statements detected.")
	}
	if at, ok := ctx.Deadline(); !ok || time.Until(at) > maxBatchTime {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, maxBatchTime)
		defer cancel()
	}
	results, err := d.runStatements(ctx, statements)
	if err == nil {
		return results, nil
	}
	code := codeSQL
	if e, ok := errors.AsType[*sqlite.BatchError](err); ok {
		code, err = fmt.Sprint(codeStatement, numbers[e.Index]), e.Err
	}
	return nil, explainFailure(code, "", err)
}

func (d *database) runStatements(ctx context.Context, all []sqlite.Statement) ([]Result, error) {
	before, _, err := hosting.Pages(d.state).Page(ctx, pagefile.HeadKey)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	sqlmode.Of(d.db).AllowPragmas() // forgets those of the last batch
	tables, err := d.db.Batch(ctx, maxRowBytes, all...)
	if err != nil {
		return nil, err
	}
	millis := float64(time.Since(began).Microseconds()) / 1000 / float64(len(all))
	after, _, err := hosting.Pages(d.state).Page(ctx, pagefile.HeadKey)
	if err != nil {
		return nil, err
	}
	results := make([]Result, len(tables))
	for i, t := range tables {
		altered := !bytes.Equal(before, after) && sqlfile.BeginsWith(all[i].Query, "CREATE|ALTER|DROP")
		results[i] = Result{Columns: t.Columns, Rows: repairTexts(t.Rows), Changes: t.TotalChanges,
			LastRowID: t.LastRowID, Changed: t.TotalChanges > 0 || altered,
			Size: pagefile.SizeOf(after), Millis: millis}
	}
	return results, nil
}

// explainFailure makes a failure of the caller's SQL an application error. Other errors stay as
// they are, so that the caller may retry.
func explainFailure(code, prefix string, err error) error {
	text, ok := sqlerror.Describe(err)
	switch {
	case errors.Is(err, sqlite.ErrTooManyRows):
		text = fmt.Sprintf("cannot return more than %d MiB of rows; use LIMIT", maxRowBytes>>20)
	case !ok:
		return err
	}
	return actor.Fail(code, "%s%s", prefix, text)
}
