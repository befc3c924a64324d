package sqlite

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/sqlite/internal/patch"
)

// actAsWorkerd gives a new engine the results of workerd's build of SQLite.
func (e *engine) actAsWorkerd() (err error) {
	if e.patched, err = patch.Apply(e.conn); err != nil {
		return err
	}
	_, err = e.conn.Config(sqlite3.DBCONFIG_TRIGGER_EQP, true) // for rangesOver
	return err
}

// column names a column of a table.
type column struct{ table, name string }

// blobProbe finds out whether an indexed column contains blobs.
type blobProbe struct {
	column
	place int    // of the column in its table
	scans bool   // the query reads the whole table
	query string // has a row if there is a blob
}

// probesQuery lists the probes for the columns of table ?1 that an index has with collation ?2 or
// ?3. Only an index that begins with the column and has all rows finds a blob without a scan.
const probesQuery = `
	SELECT name, cid, scans, format('SELECT 1 FROM main."%w" WHERE %s LIMIT 1', ?1, iif(scans,
		format('typeof("%w") = ''blob''', name), format('"%w" COLLATE %s >= x''''', name, coll)))
	FROM (SELECT x.name, x.cid, x.coll, min(x.seqno > 0 OR l.partial) scans
		FROM pragma_index_list(?1) l, pragma_index_xinfo(l.name) x
		WHERE x.key AND x.cid >= 0 AND upper(x.coll) IN (?2, ?3) GROUP BY x.cid)`

// findProbes returns the probes for the statement that was just compiled from text.
func (e *engine) findProbes(text string) (probes []blobProbe, _ error) {
	t := e.rules.traits
	if e.patched == nil || !t.callsLike && !t.callsGlob || beginsWith(text, "EXPLAIN") {
		return nil, nil
	}
	var forLike, forGlob string
	if t.callsLike {
		forLike = "NOCASE"
	}
	if t.callsGlob || e.rules.settings["case_sensitive_like"] {
		forGlob = "BINARY"
	}

	st, _, err := e.conn.Prepare(probesQuery)
	if err != nil {
		return nil, err
	}
	defer st.Close()
	seen := map[string]bool{}
	for _, read := range t.reads {
		if seen[read.table] {
			continue
		}
		seen[read.table] = true
		err = cmp.Or(st.BindText(1, read.table), st.BindText(2, forLike), st.BindText(3, forGlob))
		for err == nil && st.Step() {
			c := column{read.table, st.ColumnText(0)}
			if slices.Contains(t.reads, c) {
				probes = append(probes, blobProbe{c, st.ColumnInt(1), st.ColumnBool(2), st.ColumnText(3)})
			}
		}
		if err := cmp.Or(err, st.Err(), st.Reset()); err != nil {
			return nil, err
		}
	}
	return probes, nil
}

// planLike comes between binding a statement and running it. SQLite serves LIKE and GLOB from a
// range of an index, which omits blobs. If that would miss rows, the statement does without.
func (e *engine) planLike(st *statement) error {
	if e.avoidsRanges {
		if err := e.setLikeRanges(true); err != nil {
			return err
		}
	}
	for _, p := range st.probes {
		misses, err := e.missesBlobs(st, p)
		if err != nil {
			return err
		}
		if misses {
			return e.setLikeRanges(false)
		}
	}
	return nil
}

// missesBlobs reports whether a statement searches a range of a column that contains blobs.
func (e *engine) missesBlobs(st *statement, p blobProbe) (bool, error) {
	hasBlobs, known, err := e.knownBlobs(p)
	if err != nil || known && !hasBlobs {
		return false, err
	}

	ranges, err := e.rangesOver(st, p.name)
	if !ranges || known {
		return ranges, err
	}
	return e.scanForBlobs(p)
}

func (e *engine) setLikeRanges(on bool) error {
	e.avoidsRanges = true // until the ranges are certainly back
	err := e.patched.SetLikeRanges(on)
	if err == nil { // a new authorizer makes SQLite recompile each statement before its next run
		err = e.conn.SetAuthorizer(e.rules.authorize)
	}
	e.avoidsRanges = !on || err != nil
	return err
}

// hasRow runs a query, and keeps it prepared.
func (e *engine) hasRow(query string) (bool, error) {
	st := e.probes[query]
	if st == nil {
		var err error
		if st, _, err = e.conn.Prepare(query); err != nil {
			return false, err
		}
		if e.probes == nil {
			e.probes = map[string]*sqlite3.Stmt{}
		}
		e.probes[query] = st
	}
	found := st.Step()
	return found, cmp.Or(st.Err(), st.Reset())
}

// rangesOver reports whether a statement, with its arguments, may search a range of a column.
func (e *engine) rangesOver(st *statement, column string) (bool, error) {
	plan, _, err := e.conn.Prepare("EXPLAIN QUERY PLAN " + st.ExpandedSQL())
	if errors.Is(err, sqlite3.ERROR) || errors.Is(err, sqlite3.TOOBIG) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	defer plan.Close()

	const detail = 3
	for plan.Step() {
		if strings.Contains(plan.ColumnText(detail), column+">? AND "+column+"<?") {
			return true, nil
		}
	}
	return false, plan.Err()
}
