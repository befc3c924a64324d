package sqlite

import (
	"errors"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/internal/misuse"
	"github.com/ringfence/ringfence/actor/internal/sqlscan"
)

// statement is a prepared statement.
type statement struct {
	*sqlite3.Stmt
	text        string // "": it is not worth keeping
	vacuum      bool
	selects     bool
	pragma      bool
	writes      bool // or may write
	changesRows bool // it is an INSERT, an UPDATE or a DELETE
	deletes     bool // it or one of its triggers deletes rows, or it drops something
	readsRowID  bool // it or one of its triggers calls last_insert_rowid
	inserted    bool // with readsRowID: it has inserted a row with the session's last rowid
	wasBrief    bool // in its last run: see engine.isBrief
	parameters  []parameter
	inOrder     bool     // no parameter has a number other than its place
	columns     []string // shared by all its results

	triggerCounts bool        // one of its triggers calls changes
	probes        []blobProbe // see planLike

	timeChecks    []timeCheck
	hasTimeChecks bool   // they were looked for
	drops         string // the table of a DROP TABLE
	creates       string // the table of a CREATE TABLE
}

// refresh has SQLite read the schema anew if that was rolled back with the storage. SQLite only
// notices when a statement was prepared for another number. A prepared statement from before the
// changes has the right number again, and would run with what SQLite remembers of the changes.
func (e *engine) refresh() error {
	if err := e.file.Begin(); err != nil {
		return e.file.keep(err)
	}
	if e.file.Schema() == e.schema {
		return nil
	}
	e.forgetPrepared()
	if err := e.loadModules(); err != nil { // a dropped search index may be back
		return err
	}
	return e.internal("PRAGMA writable_schema = RESET")
}

func (e *engine) forgetPrepared() {
	e.parsed = schemaSum{}
	for _, st := range e.prepared {
		_ = st.Close() // it does not run
	}
	clear(e.prepared)
	for _, st := range e.probes {
		_ = st.Close() // it was reset
	}
	clear(e.probes)
	e.satisfied = nil
	e.forgetBlobs()
	e.schemaKind = unknownSchema
}

// exec runs all statements of a text, and returns what the last one has changed.
func (e *engine) exec(text string, args []any) (Result, error) {
	st, err := e.lastOrJoin(text, args)
	if err != nil {
		return Result{}, err
	}
	defer e.release(st)
	if err := e.bind(st, args); err != nil {
		return Result{}, err
	}
	return e.run(st)
}

// bind readies a statement for one run.
func (e *engine) bind(st *statement, args []any) error {
	from, err := st.bind(args, e.shortTimes)
	if err == nil {
		err = e.checkTimes(st, args, from)
	}
	if err != nil {
		return err
	}
	return e.planLike(st)
}

// last runs all statements of a text but the last one, and returns that.
func (e *engine) last(text string) (*statement, error) {
	e.interrupt.resume(effort{})
	e.text = text
	// Steps have transactions of their own, and no rollbacks. Within a transaction, refresh would
	// drop the pages that SQLite has written so far.
	if e.purpose != forSteps && !e.tx.open {
		if err := e.extendStreak(e.prepared[text]); err != nil {
			return nil, err
		}
		if err := e.refresh(); err != nil {
			return nil, err
		}
		if err := e.resumeDeferral(); err != nil {
			return nil, err
		}
		text = e.skipSatisfied(text)
	}
	if st := e.prepared[text]; st != nil {
		delete(e.prepared, text)
		return st, nil
	}
	if err := e.loadModulesForText(text); err != nil {
		return nil, err
	}
	for rest := text; ; {
		schema := e.file.Schema()
		st, tail, err := e.prepare(rest)
		if err != nil {
			return nil, err
		}
		e.text = rest[:len(rest)-len(tail)]
		if isBlank(tail) {
			// Such a pragma acts when it is prepared, and so does keysOffFor.
			if rest == text && !e.rules.usesSetting && !e.rules.dropsTable {
				st.text = text
			}
			return st, nil
		}
		err = errEarlyParameters
		if len(st.parameters) == 0 {
			err = e.planLike(st)
		}
		if err == nil {
			_, err = e.run(st)
		}
		_ = st.Close() // it has the error of run
		if err != nil {
			return nil, err
		}
		e.noteSatisfied(text, rest, tail, st, schema)
		rest = tail
		e.interrupt.resume(effort{})
	}
}

// prepare prepares the first statement of a text.
func (e *engine) prepare(text string) (st *statement, tail string, err error) {
	e.setKeysOff(e.session.keysOffFor(text))
	e.rules.traits = traits{}
	e.rules.inTransaction = e.tx.open || e.purpose == forSteps && !e.conn.GetAutocommit()
	e.rules.notesReads = e.patched != nil
	matchedCase := e.rules.settings["case_sensitive_like"]
	st, tail, err = e.compile(text)
	e.rules.notesReads = false
	if e.rules.settings["case_sensitive_like"] != matchedCase {
		e.forgetPrepared() // their probes are for other indexes
	}
	e.noteKeyPragmas()
	if err == nil && e.rules.defersKeys && !e.tx.open {
		if err = e.beginTransaction(); err != nil {
			_ = st.Close() // it has not run
		}
	}
	if err != nil {
		return nil, "", err
	}
	st.vacuum, st.selects = beginsWith(text, "VACUUM"), beginsWith(text, "SELECT")
	st.readsRowID, st.deletes = e.rules.readsRowID, e.rules.deletes
	st.pragma, st.triggerCounts = beginsWith(text, "PRAGMA"), e.rules.triggerCounts
	if e.rules.table != "" && beginsWith(text, "DROP") {
		st.drops = e.rules.table
	} else if e.rules.table != "" && beginsWith(text, "CREATE") {
		st.creates = e.rules.table
	}
	st.writes = !st.ReadOnly()
	st.changesRows = st.writes && slices.ContainsFunc(rowWords,
		func(word string) bool { return beginsWith(text, word) })
	st.inOrder = st.inOrder || e.plain

	if st.probes, err = e.findProbes(text); err != nil {
		_ = st.Close() // it has not run
		return nil, "", err
	}
	return st, tail, nil
}

// rowWords begin the statements that change rows.
var rowWords = []string{"INSERT", "UPDATE", "DELETE", "REPLACE", "WITH"}

var (
	errNoStatement     = misused(1, misuse.ErrNoStatement)
	errEarlyParameters = misused(1, misuse.ErrEarlyParameters)
)

// run runs a statement to its end.
func (e *engine) run(st *statement) (Result, error) {
	if st.vacuum {
		e.begin(st)
		return Result{}, e.vacuum(st)
	}
	return e.runWrite(st, st.Exec)
}

// runWrite runs a statement that may write, by calling run once or more.
func (e *engine) runWrite(st *statement, run func() error) (Result, error) {
	if st.drops != "" {
		if err := e.checkDrop(st.drops); err != nil {
			return Result{}, err
		}
	} else if st.creates != "" {
		e.session.newTable = st.creates
	}

	hasEarlierWrites := e.implicit != nil && e.implicit.Open
	before := *e.session
	changed, err := e.runWhole(st, run)
	if e.rules.mayDefer && !e.tx.open && errors.Is(err, sqlite3.CONSTRAINT_FOREIGNKEY) {
		*e.session = before
		changed, err = e.retryDeferred(st, run)
	}
	st.wasBrief = (err == nil || errors.Is(err, sqlite3.CONSTRAINT)) && e.isBrief(st)
	if hasEarlierWrites {
		err = e.retryRollback(st, err, run)
	}
	return changed, err
}

// release keeps a statement for later.
func (e *engine) release(st *statement) {
	if st.text == "" || e.tx.altered || e.prepared[st.text] != nil ||
		st.Reset() != nil && e.file.failure != nil {
		_ = st.Close()
		return
	}
	if len(e.prepared) >= chooseStatementLimit(st.BindCount(), len(st.text)) {
		for text, other := range e.prepared {
			_ = other.Close()
			delete(e.prepared, text)
			break
		}
	}
	_ = st.ClearBindings() // which never fails
	e.prepared[st.text] = st
}

// Limits of the statements that probably run again.
const (
	maxReusable   = 128     // more could take an idle database beyond idleMost
	reusableBytes = 1 << 10 // of the text
)

// chooseStatementLimit returns how many statements may stay prepared with this one. An application
// has far more than maxStatements, and preparing one costs as much as running it. But SQLite's
// memory never shrinks, so texts with their values in them, and long ones, get no further room.
func chooseStatementLimit(parameters, bytes int) int {
	if parameters == 0 || bytes > reusableBytes {
		return maxStatements
	}
	return maxReusable
}

func beginsWith(text, word string) bool { return strings.EqualFold(firstToken(text), word) }

// isBlank reports whether a text has no statement.
func isBlank(text string) bool { return firstToken(text) == "" }

// firstToken returns the token that begins the first statement of a text, or "".
func firstToken(text string) string {
	for {
		_, token, rest := sqlscan.SQLite.Cut(text)
		if token != ";" {
			return token
		}
		text = rest
	}
}
