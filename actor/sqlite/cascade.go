package sqlite

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// With foreign keys on, DROP TABLE first deletes the table's rows, which cascades to the rows that
// refer to them. Nobody who only rebuilds a table wants that, so a rebuild that would do it fails.
// Dropping a table for good still cascades, and JavaScript and D1 behave as on Cloudflare.

// cascade says that dropping parent deletes or changes rows of child.
type cascade struct {
	parent, child string
	isCopied      bool   // parent had just been copied
	step          int    // from 0
	newTable      string // of the session at that time
}

func (c cascade) error() error {
	return &Error{Code: ConstraintForeignKey, Message: fmt.Sprintf("cannot rebuild the table %q: "+
		"dropping it would delete or change the rows of %q that refer to it; begin with "+
		"PRAGMA foreign_keys = OFF to keep them, or DELETE them first", c.parent, c.child)}
}

// childrenQuery lists the other tables whose keys act when rows of table ?1 are deleted.
// childProbeQuery gives, for one of them, a query that has a row if any row refers to ?1.
const (
	childrenQuery = `
		SELECT DISTINCT t.name FROM sqlite_schema t, pragma_foreign_key_list(t.name) k
		WHERE t.type = 'table' AND k."table" = ?1 COLLATE NOCASE AND t.name != ?1 COLLATE NOCASE
			AND k.on_delete NOT IN ('NO ACTION', 'RESTRICT')`
	childProbeQuery = `
		SELECT format('SELECT 1 FROM main."%w" WHERE %s LIMIT 1', ?2, group_concat(filled, ' OR '))
		FROM (SELECT group_concat(format('"%w" NOT NULL', "from"), ' AND ') AS filled
			FROM pragma_foreign_key_list(?2)
			WHERE "table" = ?1 COLLATE NOCASE AND on_delete NOT IN ('NO ACTION', 'RESTRICT')
			GROUP BY id)`
)

// findCascades returns what dropping a table would do to other tables.
func (e *engine) findCascades(parent string) (all []cascade, _ error) {
	if e.keysOff {
		return nil, nil
	}
	children, err := e.texts(childrenQuery, parent)
	if err != nil {
		return nil, err
	}

	for _, child := range children {
		rows, err := e.texts(childProbeQuery, parent, child)
		if err == nil {
			rows, err = e.texts(rows[0])
		}
		if err != nil {
			return nil, err
		}
		if len(rows) > 0 {
			all = append(all, cascade{parent: parent, child: child})
		}
	}
	return all, nil
}

// checkDrop comes before a DROP TABLE runs. Steps run on a draft, so checkRebuilds can judge them
// by their outcome. A method's statement takes effect at once, so it counts as part of a rebuild
// if the event has just made a copy of the table.
func (e *engine) checkDrop(table string) error {
	if e.patched != nil {
		return nil
	}
	// A child that goes too has lost nothing, unless it comes back as a copy of what was left.
	e.cascades = slices.DeleteFunc(e.cascades, func(c cascade) bool {
		return strings.EqualFold(c.child, table) &&
			(c.newTable == e.session.newTable || !renamesTo(e.stepText, table))
	})

	found, err := e.findCascades(table)
	if err != nil || len(found) == 0 {
		return err
	}
	isCopied, err := e.isCopy(e.session.newTable, table)
	switch {
	case err != nil:
		return err
	case e.purpose == forSteps:
		for _, c := range found {
			c.isCopied, c.step, c.newTable = isCopied, e.stepIndex, e.session.newTable
			e.cascades = append(e.cascades, c)
		}
	case isCopied:
		return found[0].error()
	}
	return nil
}

// copyProbeQuery gives a query that has a row if two tables have equally many. It gives nothing
// unless ?1 is another table than ?2, and has more than half of its columns.
const copyProbeQuery = `
	SELECT format('SELECT 1 WHERE (SELECT count(*) FROM main."%w") =
		(SELECT count(*) FROM main."%w")', ?1, ?2)
	WHERE ?1 != ?2 COLLATE NOCASE AND (
		SELECT avg(name COLLATE NOCASE IN (SELECT name FROM pragma_table_info(?1)))
		FROM pragma_table_info(?2)) > 0.5`

func (e *engine) isCopy(table, original string) (bool, error) {
	rows, err := e.texts(copyProbeQuery, table, original)
	if len(rows) > 0 {
		rows, err = e.texts(rows[0])
	}
	return len(rows) > 0, err
}

// renamesTo reports whether a step gives a table this name.
func renamesTo(step, table string) bool {
	return slices.ContainsFunc(splitWords(step), func(w words) bool {
		n := len(w)
		return n > 3 && w[n-3] == "rename" && w[n-2] == "to" &&
			strings.Trim(w[n-1], "\"'`[]") == strings.ToLower(table)
	})
}

// checkRebuilds comes after the last step. It fails for a cascade whose child is still there, if
// the parent is back or lives on as a copy. It returns the step that has failed.
func (e *engine) checkRebuilds(ctx context.Context) (step int, _ error) {
	if len(e.cascades) == 0 {
		return 0, nil
	}
	tables, err := e.listTables(ctx)
	if err != nil {
		return e.stepIndex, err
	}
	for _, c := range e.cascades {
		if tables[strings.ToLower(c.child)] && (c.isCopied || tables[strings.ToLower(c.parent)]) {
			return c.step, c.error()
		}
	}
	return 0, nil
}
