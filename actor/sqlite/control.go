package sqlite

import (
	"context"

	"github.com/ncruces/go-sqlite3"
)

// control is a statement that begins or ends a transaction, or the savepoint of one statement.
type control uint8

const (
	begin control = iota
	commit
	savepoint
	release
	rollBackTo
)

var controlTexts = [...]string{begin: "BEGIN", commit: "COMMIT",
	savepoint: "SAVEPOINT one", release: "RELEASE one", rollBackTo: "ROLLBACK TO one"}

// controls stay prepared, because preparing one takes longer than running it.
type controls [len(controlTexts)]*sqlite3.Stmt

// control runs c. Nothing interrupts it: the event may have run out of time, and its transaction
// must end all the same.
func (e *engine) control(c control) (err error) {
	old := e.conn.SetInterrupt(context.Background())
	defer e.conn.SetInterrupt(old)
	e.rules.off = true // SQLite prepares it again after a change of the schema
	defer func() { e.rules.off = false }()

	if e.controls[c] == nil {
		if e.controls[c], _, err = e.conn.Prepare(controlTexts[c]); err != nil {
			return err
		}
	}
	return e.controls[c].Exec()
}
