package admin

import (
	"bytes"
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
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// TablesRequest asks for the tables of an object's database, and for rows of one of them.
type TablesRequest struct {
	Object string `json:"object"`
	Table  string `json:"table,omitempty"`  // empty: the first one
	Offset int    `json:"offset,omitempty"` // rows to skip
	Limit  int    `json:"limit,omitempty"`  // 0: as many as allowed
	MayCopy
}

// Tables is the response to a TablesRequest.
type Tables struct {
	Tables  []string            `json:"tables"` // and views, by name
	Table   string              `json:"table"`  // the source of Rows; empty: there is none
	Columns []string            `json:"columns"`
	Rows    [][]json.RawMessage `json:"rows"` // in the form of an export
	More    bool                `json:"more,omitempty"`
	Cut     bool                `json:"cut,omitempty"`    // long values were truncated
	Copied  bool                `json:"copied,omitempty"` // the shard has no owner: a copy was read
}

// Bounds of one response. A view may compute for ever, and each request needs an SQL engine.
const (
	tableRows  = 100
	tableBytes = 1 << 20
	cellBytes  = 4 << 10
	tableTime  = 2 * time.Second
)

func (a *Admin) tables(ctx context.Context, at place, body []byte) ([]byte, error) {
	var q TablesRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	id, err := actor.ParseID(q.Object)
	if err != nil {
		return nil, err
	}
	if q.Limit <= 0 || q.Limit > tableRows {
		q.Limit = tableRows
	}
	ctx, cancel := context.WithTimeout(ctx, tableTime)
	defer cancel()
	select { // one at a time
	case a.reading <- struct{}{}:
		defer func() { <-a.reading }()
	case <-ctx.Done():
		return nil, transport.Refuse(transport.CodeBusy,
			"the tables of other objects are being read; ask again")
	}
	for range exportTries {
		out, err := readTables(ctx, at, id, &q)
		if errors.Is(err, pagefile.ErrChanged) {
			continue
		}
		if err != nil {
			return nil, err
		}
		out.Copied = at.token == 0
		return encodeJSON(out)
	}
	return nil, transport.Refuse(transport.CodeBusy,
		"the database of object %v changes too fast to be read; ask again", id)
}

// readTables lists the tables and reads rows of one. It omits SQLite's internal and shadow tables,
// such as those of a full-text index.
func readTables(ctx context.Context, r shard.Reader, id actor.ID,
	q *TablesRequest) (*Tables, error) {
	out := &Tables{Tables: []string{}, Columns: []string{}, Rows: [][]json.RawMessage{}}
	first, err := readPages(r, id, "", pagesBytes)
	if err != nil || first.Head == nil {
		return out, err
	}
	db := &databaseReader{Reader: r, id: id, head: first.Head, next: string(first.Next),
		pages: map[string][]byte{}}
	for _, p := range first.Pages {
		db.pages[string(p.Name)] = p.Value
	}
	err = pagefile.Read(ctx, db, `SELECT name FROM pragma_table_list WHERE schema = 'main' AND
		type <> 'shadow' AND name NOT LIKE 'sqlite\_%' ESCAPE '\' ORDER BY name`,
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
			"the database of object %v has no table %q", id, out.Table)
	}
	size := 0
	query := fmt.Sprintf(`SELECT * FROM "%s" LIMIT %d OFFSET %d`,
		strings.ReplaceAll(out.Table, `"`, `""`), q.Limit+1, max(q.Offset, 0))
	err = pagefile.Read(ctx, db, query, func(columns []string, row []any) error {
		if out.Columns = columns; row == nil {
			return nil
		}
		if len(out.Rows) == q.Limit || size > tableBytes {
			out.More = true
			return errEnough
		}
		cells := make([]json.RawMessage, len(row))
		for i, v := range row {
			v, cut := cutCell(v)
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

var errEnough = errors.New("these are enough rows")

// cutCell shortens a long value.
func cutCell(v any) (short any, cut bool) {
	switch v := v.(type) {
	case string:
		if len(v) > cellBytes {
			return strings.ToValidUTF8(v[:cellBytes], "") + "…", true
		}
	case []byte:
		if len(v) > cellBytes {
			return v[:cellBytes], true
		}
	}
	return v, false
}

// databaseReader is the database of an object as it was at one moment. It implements
// pagefile.Store. The first pages are in memory. If the database has changed when others are
// needed, reading fails with pagefile.ErrChanged.
type databaseReader struct {
	shard.Reader
	id    actor.ID
	head  []byte
	pages map[string][]byte
	next  string // the first page that is not in memory; empty: all are
}

// Page implements pagefile.Store.
func (d *databaseReader) Page(_ context.Context, name string) ([]byte, bool, error) {
	if d.next == "" || name < d.next {
		v, ok := d.pages[name]
		return v, ok, nil
	}
	v, err := stored.Page(d.Reader, d.id, name)
	if err != nil {
		return nil, false, err
	}
	head, err := stored.Page(d.Reader, d.id, pagefile.HeadKey)
	if err == nil && !bytes.Equal(head, d.head) {
		err = pagefile.ErrChanged
	}
	return v, v != nil, err
}

// WritePages implements pagefile.Store.
func (d *databaseReader) WritePages(context.Context, []actor.Entry) error {
	return errors.New("the database is read-only")
}
