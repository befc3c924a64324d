package sqlite

import (
	"context"
	"database/sql/driver"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/internal/private"
)

// stdTx is a transaction of database/sql: savepoints in the event's batch.
type stdTx struct {
	c     *stdConn
	ctx   context.Context  // for statements without one
	marks []namedSavepoint // the first is the transaction itself
}

type namedSavepoint struct {
	private.Savepoint
	name string
}

// BeginTx accepts any isolation: an event is alone with its database.
func (c *stdConn) BeginTx(ctx context.Context, _ driver.TxOptions) (driver.Tx, error) {
	tx := &stdTx{c: c, ctx: original(ctx)}
	if err := tx.open(""); err != nil {
		return nil, err
	}
	c.tx = tx
	return tx, nil
}

func (tx *stdTx) Commit() error {
	tx.c.tx = nil
	return tx.keep(0)
}

func (tx *stdTx) Rollback() error {
	tx.c.tx = nil
	tx.undo(0)
	return nil
}

// savepointStatement matches what libraries send for a transaction within another one. GORM ignores
// the error if it is refused, and would keep the writes of an inner transaction that has failed.
var savepointStatement = regexp.MustCompile(
	`(?i)^\s*(SAVEPOINT|RELEASE|ROLLBACK\s+TO)\s+(?:SAVEPOINT\s+)?["'\x60]?(\w+)["'\x60]?[\s;]*$`)

// savepoint runs such a statement. verb is its first three letters.
func (tx *stdTx) savepoint(verb, name string) error {
	if verb == "SAV" {
		return tx.open(name)
	}
	for i, m := range slices.Backward(tx.marks) {
		switch {
		case !strings.EqualFold(m.name, name):
		case verb == "REL":
			return tx.keep(i)
		default:
			tx.undo(i)
			return tx.open(name)
		}
	}
	return &Error{Code: 1, Message: "no such savepoint: " + name}
}

func (tx *stdTx) open(name string) error {
	sp, err := tx.c.db.host.Begin(tx.ctx)
	if err == nil {
		tx.marks = append(tx.marks, namedSavepoint{sp, name})
	}
	return err
}

var errNotCommitted = errors.New("sqlite: the transaction is rolled back: its event or an outer " +
	"transaction has ended, or an inner one has not")

// keep closes the savepoints from i on, and keeps their writes.
func (tx *stdTx) keep(i int) error {
	if len(tx.marks) == 0 {
		return errNotCommitted
	}
	for _, m := range slices.Backward(tx.marks[i:]) {
		if !m.Commit() {
			tx.undo(0)
			return errNotCommitted
		}
	}
	tx.marks = tx.marks[:i]
	return nil
}

// undo closes the savepoints from i on, and takes their writes back. It takes the lock, because
// database/sql may roll back on a goroutine of its own. A statement that runs meanwhile would write
// its pages over those of another state.
func (tx *stdTx) undo(i int) {
	db := tx.c.db
	db.mu.Lock()
	defer db.mu.Unlock()
	if i < len(tx.marks) {
		db.commitPostponed() // or the host would ask for that, and wait for the lock
		tx.marks[i].Rollback(true)
		tx.marks = tx.marks[:i]
	}
	db.ended.Add(1)
}
