package objects

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// Bounds of one response. A view may compute forever, and each request needs an SQL engine.
const (
	tableRows  = 100
	tableBytes = 1 << 20
	cellBytes  = 4 << 10
	tableTime  = 2 * time.Second
)

func (s *Service) tables(ctx context.Context, at place, body []byte) ([]byte, error) {
	var q ops.TablesRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	id := at.object
	if q.Limit <= 0 || q.Limit > tableRows {
		q.Limit = tableRows
	}
	ctx, cancel := context.WithTimeout(ctx, tableTime)
	defer cancel()
	select { // one at a time
	case s.reading <- struct{}{}:
		defer func() { <-s.reading }()
	case <-ctx.Done():
		return nil, transport.Refuse(transport.CodeBusy,
			"the tables of other objects are being read; try again")
	}
	if err := checkFinished(at, id); err != nil {
		return nil, err
	}
	space, err := s.openKeySpace(at, q.Facet)
	if err != nil {
		return nil, err
	}
	out, err := readTables(ctx, space, &q)
	if err != nil {
		return nil, err
	}
	out.Copied = at.token == 0
	return encodeJSON(out)
}

// readTables lists the tables and reads rows of one. It omits SQLite's internal and shadow tables,
// such as those of a full-text index.
func readTables(ctx context.Context, k keySpace, q *ops.TablesRequest) (*ops.Tables, error) {
	out := &ops.Tables{Tables: []string{}, Columns: []string{}, Rows: [][]json.RawMessage{}}
	head, err := stored.Page(k, k.id, pagefile.HeadKey)
	if err != nil || head == nil {
		return out, err
	}
	db := &databaseReader{k, k.id}
	err = pagefile.Read(ctx, db, `SELECT name FROM pragma_table_list AS t WHERE schema = 'main' AND
		NOT `+pagefile.IsShadow+` AND name NOT LIKE 'sqlite\_%' ESCAPE '\' ORDER BY name`,
		func(_ []string, row []any) error {
			if row != nil {
				out.Tables = append(out.Tables, fmt.Sprint(row[0]))
			}
			return nil
		})
	if out.Table = q.Table; out.Table == "" && len(out.Tables) > 0 {
		out.Table = out.Tables[0]
	}
	if err != nil || out.Table == "" {
		return out, err
	}
	if !slices.Contains(out.Tables, out.Table) {
		return nil, transport.Refuse(transport.CodeOther,
			"the database of %v has no table %q", k, out.Table)
	}
	query := fmt.Sprintf(`SELECT * FROM "%s" LIMIT %d OFFSET %d`,
		strings.ReplaceAll(out.Table, `"`, `""`), q.Limit+1, max(q.Offset, 0))
	rows, err := readRows(ctx, db, query, q.Limit)
	out.Columns = rows.Columns
	out.Rows = rows.Rows
	out.More = rows.More
	out.Cut = rows.Cut
	return out, err
}

// readRows reads the rows of a query until there are limit of them, or they have tableBytes.
func readRows(ctx context.Context, db pagefile.Store, query string, limit int) (*ops.Rows, error) {
	out := &ops.Rows{Columns: []string{}, Rows: [][]json.RawMessage{}}
	size := 0
	err := pagefile.Read(ctx, db, query, func(columns []string, row []any) error {
		most := min(cellBytes, tableBytes/max(len(columns), 1)) // a row may have 2,000 columns
		for _, name := range columns[len(out.Columns):] {
			out.Columns = append(out.Columns, cutText(name, most))
		}
		if row == nil {
			return nil
		}
		if len(out.Rows) == limit || size > tableBytes {
			out.More = true
			return errEnough
		}
		cells := make([]json.RawMessage, len(row))
		for i, v := range row {
			v, cut := cutCell(v, most)
			raw, err := actor.Marshal(v)
			if err != nil {
				return err
			}
			cells[i], _ = value.Value(raw).MarshalJSON() // never fails
			out.Cut, size = out.Cut || cut, size+len(cells[i])
		}
		out.Rows = append(out.Rows, cells)
		return nil
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return out, err
}

var errEnough = errors.New("row limit reached")

// cutCell shortens a value that has more than most bytes.
func cutCell(v any, most int) (short any, cut bool) {
	switch v := v.(type) {
	case string:
		return cutText(v, most), len(v) > most
	case []byte:
		return v[:min(len(v), most)], len(v) > most
	}
	return v, false
}

// cutText shortens a text that has more than most bytes.
func cutText(s string, most int) string {
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "…"
}

// databaseReader is the database of an object in a view. It implements pagefile.Store.
type databaseReader struct {
	shard.Reader
	id actor.ID
}

// Page implements pagefile.Store.
func (d *databaseReader) Page(_ context.Context, name string) ([]byte, bool, error) {
	v, err := stored.Page(d.Reader, d.id, name)
	return v, v != nil, err
}

// WritePages implements pagefile.Store.
func (d *databaseReader) WritePages(context.Context, []actor.Entry) error {
	return errors.New("the database is read-only")
}
