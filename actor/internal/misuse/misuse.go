package misuse

import (
	"errors"
	"fmt"
)

// Mistakes in the text of a query.
var (
	ErrNoStatement     = errors.New("the text has no statement")
	ErrEarlyParameters = errors.New(
		"only the last statement of a text may have parameters: run them one at a time")
	ErrTransaction = errors.New("BEGIN, COMMIT, ROLLBACK and SAVEPOINT are not allowed in " +
		"objects: use Storage.Transaction, which rolls back keys and values too")
)

// ArgumentsError says that a statement's arguments do not fit its parameters.
type ArgumentsError struct{ Arguments, Parameters int }

func (e ArgumentsError) Error() string {
	return fmt.Sprintf("there are %d arguments, and the statement has %d parameters", e.Arguments,
		e.Parameters)
}
