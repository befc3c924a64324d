package objects

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// Bounds of a query. The engine bounds its own memory and temporary files, as it does for objects.
const (
	queryBytes = 64 << 10
	queryRows  = 1000
	queryTime  = 5 * time.Second
	queryWait  = time.Second // for another query to end
)

// ofQuery is the target function of "sql".
func ofQuery(body []byte) (target, error) {
	t, err := ofObject(actor.ActionStorage)(body)
	t.takes = queryWait + queryTime + time.Second
	return t, err
}

// sql runs an operator's query on a view of an object's database.
func (s *Service) sql(ctx context.Context, at place, body []byte) ([]byte, error) {
	var q ops.SQLRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	if len(q.Query) > queryBytes {
		return nil, fmt.Errorf("cannot run the query: it is longer than %d KiB; use the sql command",
			queryBytes>>10)
	}
	if err := checkFinished(at, at.object); err != nil {
		return nil, err
	}
	space, err := s.openKeySpace(at, q.Facet)
	if err != nil {
		return nil, err
	}
	if head, err := stored.Page(at, space.id, pagefile.HeadKey); err != nil {
		return nil, err
	} else if head == nil {
		return nil, fmt.Errorf("cannot run the query: %v has no database", space)
	}
	select {
	case s.querying <- struct{}{}:
	case <-time.After(queryWait):
		return nil, transport.Refuse(transport.CodeBusy,
			"cannot run the query: the object's node is running another one; try again")
	}
	rows, err := s.query(ctx, at, space.id, q.Query)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("cannot run the query: it takes longer than %v; narrow it, or use "+
			"the sql command", queryTime)
	} else if err != nil {
		return nil, fmt.Errorf("cannot run the query: %w", err)
	}
	rows.Copied = at.token == 0
	return encodeJSON(rows)
}

// query runs a query for at most queryTime, and frees s.querying when SQLite has ended.
//
// SQLite cannot interrupt one call of a function, such as instr on huge texts. The response does
// not wait for that, but the next query does: otherwise each retry would take one more core.
func (s *Service) query(ctx context.Context, at place, id actor.ID,
	text string) (*ops.Rows, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()
	var rows *ops.Rows
	ended := make(chan error, 1)
	at.retain()
	go func() {
		var err error
		rows, err = readRows(ctx, &databaseReader{at, id}, text, queryRows)
		at.release()
		<-s.querying
		ended <- err
	}()
	select {
	case err := <-ended:
		return rows, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
