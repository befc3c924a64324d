package sqlite

import (
	"context"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

func init() { pagefile.SetReader(read) }

// read implements pagefile.Reader, for commands and the console, which do not wake the object.
func read(ctx context.Context, s pagefile.Store, query string,
	row func(columns []string, row []any) error) error {
	e, err := openEngine(ctx, s, forObject)
	if err != nil {
		return err
	}
	defer e.close()
	return e.use(ctx, func() error {
		if err := e.internal("PRAGMA query_only = ON"); err != nil {
			return err
		}
		st, err := e.last(query)
		if err != nil {
			return err
		}
		r := &result{st: st, columns: st.columns}
		none := true
		for ; st.Step(); none = false {
			if err := row(r.columns, r.row()); err != nil {
				return err
			}
		}
		if err := st.Err(); err != nil || !none {
			return err
		}
		return row(r.columns, nil)
	})
}
