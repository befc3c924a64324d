//go:build linux && slow

package nemesis

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	_ "github.com/ringfence/ringfence/cmd/workers" // the banks' nodes also run testdata/banks
)

// bankEvent is the argument of a bank's method Run. No bank uses a transaction.
type bankEvent struct {
	Steps    []step   `json:"steps"`    // for banks with keys
	SQL      []string `json:"sql"`      // the same steps, for banks with SQL
	Careless bool     `json:"careless"` // whether to ignore a step's error and continue
}

func newBankEvent(steps []step, careless bool) bankEvent {
	e := bankEvent{Steps: steps, Careless: careless}
	for _, s := range steps {
		e.SQL = append(e.SQL, s.sql())
	}
	return e
}

// fillerSize spreads the entries over many blocks and pages, and puts some into blob files.
func fillerSize(id int) int {
	if id%64 == 0 {
		return 33 << 10
	}
	return 900
}

// bankSchema stores the value behind the filler, so that reading it follows overflow pages.
func bankSchema() (statements []string) {
	for _, table := range []string{journal, accounts, vouchers} {
		statements = append(statements, "CREATE TABLE IF NOT EXISTS "+table+
			" (id INTEGER PRIMARY KEY, filler TEXT, value INTEGER)")
	}
	return statements
}

func (s step) sql() string {
	switch s.Do {
	case stepNote:
		return fmt.Sprintf("INSERT INTO journal (value) VALUES (%d) RETURNING id, value", s.Value)
	case stepAt:
		return "SELECT coalesce(max(id), 0) AS id, 0 AS value FROM journal"
	case stepAdd:
		return fmt.Sprintf(`INSERT INTO %s VALUES (%d, printf('%%.%dc', 'x'), %d)
			ON CONFLICT DO UPDATE SET value = value + excluded.value RETURNING id, value`,
			s.Table, s.ID, fillerSize(s.ID), s.Value)
	case stepDrop:
		return fmt.Sprintf("DELETE FROM %s WHERE id = %d", s.Table, s.ID)
	}
	return fmt.Sprintf("SELECT id, value FROM %s WHERE id >= %d AND id < %d ORDER BY id",
		s.Table, s.ID, s.End)
}

func bankClasses() []actor.Class {
	return []actor.Class{
		actor.Define("GoKeys", func(_ context.Context, s *actor.State) (*keyBank, error) {
			return &keyBank{s.Storage()}, nil
		}),
		actor.Define("GoSQL", func(ctx context.Context, s *actor.State) (*sqlBank, error) {
			db, err := sqlite.Open(ctx, s)
			return &sqlBank{db}, err
		}),
	}
}

type sqlBank struct{ db *sqlite.DB }

func (b *sqlBank) Run(ctx context.Context, e bankEvent) (answer []entry, _ error) {
	for _, query := range e.SQL {
		for row, err := range sqlite.Rows[entry](ctx, b.db, query) {
			if err == nil {
				answer = append(answer, row)
			} else if !e.Careless {
				return nil, err
			}
		}
	}
	return answer, nil
}

type keyBank struct{ s *actor.Storage }

// padded is the stored form of an entry.
type padded struct {
	Filler string
	Value  int
}

func entryKey(table string, id int) string { return fmt.Sprintf("%s/%09d", table, id) }

func (b *keyBank) Run(ctx context.Context, e bankEvent) (answer []entry, _ error) {
	for _, s := range e.Steps {
		entries, err := b.do(ctx, s)
		if err == nil {
			answer = append(answer, entries...)
		} else if !e.Careless {
			return nil, err
		}
	}
	return answer, nil
}

func (b *keyBank) do(ctx context.Context, s step) ([]entry, error) {
	key := entryKey(s.Table, s.ID)
	switch s.Do {
	case stepNote:
		n, _, err := actor.Get[int](ctx, b.s, "length")
		if err != nil {
			return nil, err
		}
		n++
		return []entry{{n, s.Value}},
			b.s.PutMany(ctx, map[string]any{"length": n, entryKey(journal, n): padded{"", s.Value}})
	case stepAt:
		n, _, err := actor.Get[int](ctx, b.s, "length")
		return []entry{{ID: n}}, err
	case stepAdd:
		p, _, err := actor.Get[padded](ctx, b.s, key)
		if err != nil {
			return nil, err
		}
		p = padded{strings.Repeat("x", fillerSize(s.ID)), p.Value + s.Value}
		return []entry{{s.ID, p.Value}}, b.s.Put(ctx, key, p)
	case stepDrop:
		_, err := b.s.Delete(ctx, key)
		return nil, err
	}
	return b.list(ctx, s)
}

func (b *keyBank) list(ctx context.Context, s step) (entries []entry, _ error) {
	span := actor.ListOptions{Start: entryKey(s.Table, s.ID), End: entryKey(s.Table, s.End)}
	for e, err := range b.s.All(ctx, span) {
		if err != nil {
			return nil, err
		}
		id, err := strconv.Atoi(strings.TrimPrefix(e.Key, s.Table+"/"))
		if err != nil {
			return nil, err
		}
		var p padded
		if err := e.Decode(&p); err != nil {
			return nil, err
		}
		entries = append(entries, entry{id, p.Value})
	}
	return entries, nil
}
