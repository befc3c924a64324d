package wranglerapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores/d1"
	"github.com/ringfence/ringfence/node/access"
)

const (
	database = account + "/d1/database/{database}"
	codeSQL  = 7500
)

// listD1Routes returns the endpoints of `d1 info`, `d1 execute --command` and `d1 migrations`. The
// node that gets a call checks whether the database is the token's.
func (s *Server) listD1Routes() []route {
	return []route{
		{pattern: "GET " + database, right: access.Deploy, answer: s.getDatabase},
		{pattern: "POST " + database + "/query", right: access.Deploy, answer: s.queryDatabase},
		{pattern: "POST " + root + "/graphql", right: access.Deploy, answer: answerAnalytics},
	}
}

// getDatabase takes a name as well as an ID.
func (s *Server) getDatabase(q *request) (any, error) {
	db, err := s.findDatabaseByName(q, q.PathValue("database"))
	if err != nil {
		return nil, err
	}
	results, err := d1.RunText(q.Context(), q.client.Object(binding.ClassD1, db.Key),
		"SELECT count(*) FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'sqlite_*'")
	if err != nil {
		return nil, convertSQLError(err)
	}

	out := describeDatabase(db)
	out["file_size"] = results[0].Size
	out["num_tables"] = results[0].Rows[0][0]
	return out, nil
}

// answerAnalytics has no figures for `d1 info`, which fails without an answer.
func answerAnalytics(q *request) (any, error) {
	var body struct{ OperationName string }
	if err := q.readJSON(&body); err != nil || body.OperationName != "getD1MetricsOverviewQuery" {
		return refuseUnknown(q)
	}
	return struct{}{}, nil
}

// query is the body of a request: one statement with parameters, any number without, or a batch.
type query struct {
	d1.Statement
	Batch []d1.Statement `json:"batch"`
}

func (s *Server) queryDatabase(q *request) (any, error) {
	db, err := s.openDatabase(q)
	if err != nil {
		return nil, err
	}
	var body query
	if err := q.readJSON(&body); err != nil {
		return nil, err
	}
	results, err := s.runQuery(q.Context(), db, body)
	if err != nil {
		return nil, convertSQLError(err)
	}
	all := make([]any, len(results))
	for i, r := range results {
		all[i] = map[string]any{"success": true, "results": r.ListRows(), "meta": map[string]any{
			"duration": r.Millis, "changes": r.Changes, "last_row_id": r.LastRowID,
			"changed_db": r.Changed, "size_after": r.Size}}
	}
	return all, nil
}

// migrationEnd is the statement that Wrangler appends to the file of a migration.
var migrationEnd = regexp.MustCompile(`\n\s*INSERT INTO .+ \(name\)\n\s*values \('.+\.sql'\);\s*$`)

func (s *Server) runQuery(ctx context.Context, db actor.Ref, q query) ([]d1.Result, error) {
	switch {
	case len(q.Batch) > 0 && (q.SQL != "" || len(q.Params) > 0):
		return nil, errors.New("the request has both sql and batch; send one of them")
	case len(q.Batch) > 0:
	case len(q.Params) > 0:
		q.Batch = []d1.Statement{q.Statement}
	case migrationEnd.MatchString(q.SQL):
		return s.runMigration(ctx, db, q.SQL)
	default:
		return d1.RunText(ctx, db, q.SQL)
	}
	for _, statement := range q.Batch {
		for i, p := range statement.Params {
			var ok bool
			if statement.Params[i], ok = convertParam(p); !ok {
				return nil, fmt.Errorf("parameter %d is not null, a number, a string, a boolean "+
					"or a list of bytes; send other values as strings", i+1)
			}
		}
	}
	return d1.Run(ctx, db, q.Batch...)
}

// runMigration runs the text as a file, as `ringfence d1 migrations apply` does. As a plain batch,
// the rebuild of a table would cascade, and delete the rows that refer to it.
func (s *Server) runMigration(ctx context.Context, db actor.Ref, text string) ([]d1.Result, error) {
	ran, err := d1.RunFile(ctx, db, d1.File{
		Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil },
		Warn: func(text string) { // Wrangler would not show it
			s.Logger.Warn("a migration has run with a warning", "object", db.ID(), "warning", text)
		}})
	// Wrangler counts the results, and a file has only those with columns.
	return append(ran.Queries, make([]d1.Result, max(0, ran.Statements-len(ran.Queries)))...), err
}

// convertParam returns what a Worker's binding would bind for a value of JSON.
func convertParam(p any) (_ any, ok bool) {
	switch p := p.(type) {
	case nil, float64, string:
		return p, true
	case bool:
		if p {
			return 1.0, true
		}
		return 0.0, true
	case []any:
		blob := make([]byte, len(p))
		for i, item := range p {
			n, ok := item.(float64)
			if blob[i] = byte(n); !ok || float64(blob[i]) != n {
				return nil, false
			}
		}
		return blob, true
	}
	return nil, false
}

// convertSQLError never gives a status after which a client repeats the request. The store has
// retried already, under a key that a new request would lack, so a write could run twice.
func convertSQLError(err error) error {
	if errors.Is(err, actor.ErrForbidden) {
		return forbid("cannot run the SQL: %v", err)
	}
	if e, ok := errors.AsType[*actor.Error](err); ok && e.Outcome == actor.MayHaveRun {
		return refuse(http.StatusBadRequest, codeSQL, "cannot tell whether the SQL has run: %v; "+
			"check the database before you try again", err)
	}
	return refuse(http.StatusBadRequest, codeSQL, "cannot run the SQL: %v", err)
}
