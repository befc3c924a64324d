package sqlite

import (
	"cmp"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/sqlite/internal/rewrite"
)

// A time is bound as text, and SQLite sorts all numbers before all text. So with a column of Unix
// seconds, "at < ?" would match every row, and a cleanup would delete them all. Such a statement is
// refused. The stored values decide, because a column of any numeric type may hold times as text.

// timeCheck says when a parameter must not be a time.
type timeCheck struct {
	rewrite.Comparison
	probes []string // one for each table that the column may belong to; all must have a row
}

// timeProbeQuery gives the probe for column ?2 of table ?1, or nothing if that holds only text or
// is not an ordinary table. The probe has a row if the column's first time is a number. It skips
// NULL and small numbers, which stand for "never" beside either form. Unless the column is declared
// as a number, it reads few rows, or a column that is mostly NULL would cost a scan each time.
const timeProbeQuery = `
	SELECT format('SELECT 1 FROM (SELECT c FROM (SELECT "%w" AS c FROM main."%w" NOT INDEXED
		LIMIT %d) WHERE c >= %d LIMIT 1) WHERE typeof(c) IN (''integer'', ''real'')', ?2, ?1,
		iif(instr(upper(c.type), 'INT') OR instr(upper(c.type), 'REAL'), -1, 100), ?3)
	FROM pragma_table_list(?1) t, pragma_table_xinfo(?1) c
	WHERE t.type = 'table' AND c.name = ?2 AND NOT instr(upper(c.type), 'TEXT')`

// checkTimes refuses a statement that would order a time against numbers. from is as for bind.
func (e *engine) checkTimes(st *statement, args []any, from []int) error {
	if !slices.ContainsFunc(args, isTime) {
		return nil
	}
	if !st.hasTimeChecks {
		var err error
		if st.timeChecks, err = e.findTimeChecks(e.text); err != nil {
			return err
		}
		st.hasTimeChecks = true
	}

	for _, c := range st.timeChecks {
		n := c.Parameter - 1
		if from != nil {
			n = from[n]
		}
		wrong := isTime(args[n])
		for i := 0; wrong && i < len(c.probes); i++ {
			var err error
			if wrong, err = e.hasRow(c.probes[i]); err != nil {
				return err
			}
		}
		if wrong {
			return fmt.Errorf("sqlite: cannot compare argument %d, a time.Time, with the numbers "+
				"of %q: a time is bound as text, which sorts after every number; pass a number "+
				"in the same unit, such as t.Unix()", n+1, c.Column)
		}
	}
	return nil
}

func isTime(arg any) bool {
	if named, ok := arg.(sql.NamedArg); ok {
		arg = named.Value
	}
	_, ok := arg.(time.Time)
	return ok
}

func (e *engine) findTimeChecks(text string) (checks []timeCheck, _ error) {
	comparisons := rewrite.FindComparisons(text)
	if len(comparisons) == 0 {
		return nil, nil
	}
	reads, err := e.findReads(text)
	if err != nil {
		return nil, err
	}

	for _, c := range comparisons {
		check := timeCheck{Comparison: c}
		for _, read := range reads {
			if c.IsNumber || !strings.EqualFold(read.name, c.Column) {
				continue
			}
			probe, err := e.texts(timeProbeQuery, read.table, read.name, fmt.Sprint(firstDay))
			if err != nil {
				return nil, err
			} else if len(probe) == 0 {
				check.probes = nil
				break
			} else if !slices.Contains(check.probes, probe[0]) {
				check.probes = append(check.probes, probe[0])
			}
		}
		if c.IsNumber || check.probes != nil {
			checks = append(checks, check)
		}
	}
	return checks, nil
}

// findReads compiles a statement again, to learn which columns it reads. Noting them for every
// statement would slow those without a time.
func (e *engine) findReads(text string) ([]column, error) {
	before := e.rules.traits
	e.rules.traits, e.rules.notesReads = traits{}, true
	defer func() { e.rules.traits, e.rules.notesReads = before, false }()

	st, _, err := e.compile(text)
	if err != nil {
		return nil, err
	}
	return e.rules.reads, st.Close()
}

// texts returns the first column of a query's rows.
func (e *engine) texts(query string, args ...string) (rows []string, _ error) {
	st, _, err := e.conn.Prepare(query)
	if err != nil {
		return nil, err
	}
	defer st.Close()

	for i, arg := range args {
		err = cmp.Or(err, st.BindText(i+1, arg))
	}
	for err == nil && st.Step() {
		rows = append(rows, st.ColumnText(0))
	}
	return rows, cmp.Or(err, st.Err())
}
