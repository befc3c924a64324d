package sqlite

import (
	"database/sql"
	"errors"
	"fmt"
	"runtime"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// Error is an error of SQLite. Errors of the object's storage come as they are, for example
// [actor.ErrMoved] and [actor.ErrBatchTooLarge].
type Error struct {
	Code    Code
	Message string
	// Position is that of the offending token in its statement, in bytes from 1. 0: unknown.
	Position int
	cause    error
	misuse   error // what the caller has done wrong, if SQLite has no code for it
}

func misused(code Code, how error) *Error {
	return &Error{Code: code, Message: how.Error(), misuse: how}
}

// Code is a result code of SQLite. errors.Is finds an Error by its code, and by its primary code:
//
//	if errors.Is(err, sqlite.Constraint) { … }
type Code int

// Some of the codes. https://sqlite.org/rescode.html has them all.
const (
	NoMemory             Code = 7
	Interrupted          Code = 9
	Full                 Code = 13
	TooBig               Code = 18
	Constraint           Code = 19
	NotAuthorized        Code = 23
	ConstraintCheck      Code = 275
	ConstraintForeignKey Code = 787
	ConstraintNotNull    Code = 1299
	ConstraintPrimaryKey Code = 1555
	ConstraintUnique     Code = 2067
)

func (c Code) Error() string { return sqlite3.ExtendedErrorCode(c).Error() }

func (e *Error) Error() string { return "sqlite: " + e.Message }

// Is reports whether target is the error's code, or its primary code.
func (e *Error) Is(target error) bool {
	c, ok := target.(Code)
	return ok && (c == e.Code || c == e.Code&0xff) || e.misuse != nil && target == e.misuse
}

// Unwrap returns the error of the context that has ended the statement, if one did.
func (e *Error) Unwrap() error { return e.cause }

// ErrNoRows says that One has found nothing.
var ErrNoRows = sql.ErrNoRows

// locatedError is an error of the engine, with the position of the token that has caused it.
type locatedError struct {
	error
	position int
}

func (e locatedError) Unwrap() error { return e.error }

func locateError(err error, text string) error {
	if e, ok := errors.AsType[*sqlite3.Error](err); ok && e.SQL() != "" {
		return locatedError{err, len(text) - len(e.SQL()) + 1}
	}
	return err
}

// explain turns an error of the engine into one for the caller.
func (e *engine) explain(err error) error {
	if err == nil {
		return nil
	}

	err = e.translate(err)
	if c := e.file.change; c != nil {
		return c.db.report(err)
	}
	return err
}

// The codes of failures that no statement causes, and the exception among them: a class can spoil
// its own full-text index.
const (
	ioError        Code = 10
	corrupt        Code = 11
	corruptVirtual Code = 267
)

// report hands err to the host if the platform has caused it, and returns the error for the caller.
// The host knows of a failed read of a page already.
func (db *DB) report(err error) error {
	switch {
	case errors.Is(err, actor.ErrInternal):
	case errors.Is(err, ioError):
		return db.host.Fail("using a temporary file", err)
	case errors.Is(err, corrupt) && !errors.Is(err, corruptVirtual):
		return db.host.Fail("reading the database", fmt.Errorf("%w: %w; %s", seam.ErrDamaged, err,
			"see ringfence verify --sql"))
	}
	return err
}

func (e *engine) translate(err error) error {
	code, ok := errors.AsType[sqlite3.ExtendedErrorCode](err)
	if c := e.file.change; ok && c != nil && e.file.Context != nil &&
		(Code(code)&0xff == Full || errors.Is(e.file.failure, Full)) {
		c.db.host.LackSpace(e.file.Context)
	}
	if ok && e.file.failure != nil {
		return e.file.failure
	}
	if !ok {
		return err
	}
	out := &Error{Code: Code(code), Message: strings.TrimPrefix(err.Error(), "sqlite3: ")}
	if located, ok := err.(locatedError); ok {
		out.Position = located.position
	}
	switch out.Code & 0xff {
	case Full:
		out.Message = fmt.Sprintf("no space for a temporary file of the statement: "+
			"the node's disk is full, or a sort or a subquery has more than %d MiB", spillMost>>20)
	case NotAuthorized:
		if e.rules.denied != nil {
			return misused(out.Code, e.rules.denied)
		}
	}
	if strings.Contains(out.Message, "pattern too complex") {
		out.Message = fmt.Sprintf("a pattern of LIKE or GLOB has at most %d bytes; instr finds a "+
			"longer text", maxPattern)
	}
	return out
}

// explainPanic returns the error for a panic of SQLite.
func (e *engine) explainPanic(p any) error {
	effect := "has changed nothing"
	if e.file.committed {
		effect = "has taken effect, and then failed"
	}
	// The library's stack is small, and lies at the start of its memory.
	if r, ok := p.(runtime.Error); ok && strings.Contains(r.Error(), "out of range") {
		return &Error{Code: TooBig, Message: fmt.Sprintf("the statement %s: it is nested too "+
			"deeply for SQLite's stack, which has room for about 200 levels or terms; "+
			"split it, or pass a list with json_each", effect)}
	}
	return &Error{Code: NoMemory, Message: fmt.Sprintf("the statement %s: %v", effect, p)}
}
