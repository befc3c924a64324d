package sqlite

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor/internal/cpu/limit"
)

// interrupt is the context with which SQLite asks whether to go on.
//
// A deadline that the method has set ends a statement at once. The deadline of the event's caller
// ends only one that has itself run for longStatement. It falls at any moment, and must not decide
// that the debit stays and the credit is refused.
type interrupt struct {
	context.Context
	file     *file
	ctx      context.Context // of the statement; nil: nothing interrupts it
	deadline time.Time       // of the event's caller; zero: none
	effort   effort          // of the statement, up to began
	began    int64           // by ticks; 0: its clock has not started
	asked    uint
	// isPatient lets a short statement finish although its context has ended, because an
	// interruption would also undo earlier statements. See postpone.go.
	isPatient bool
	byCaller  error // the error of a statement that the caller's deadline has ended
}

// effort is how much a statement has run.
type effort struct {
	time  time.Duration
	asked uint
}

const (
	longStatement = 250 * time.Millisecond
	// longAsked bounds a statement where time stands still, as in testing/synctest. SQLite asks for
	// each row, and after every 1,000 instructions.
	longAsked = 1 << 20
	// patientAsked is what isPatient allows: at most some tens of milliseconds.
	patientAsked = 4 * briefAsked
	// shortAsked is how often SQLite asks for a statement of one row. Such a one reads no clock.
	shortAsked = 2
	// leaseEvery is after how many questions the interrupt also looks whether the object has moved.
	leaseEvery = 64
)

// resume says that a statement begins or goes on, after the effort so far.
func (i *interrupt) resume(so effort) {
	i.file.endStatement()
	i.effort, i.began, i.file.committed = so, 0, false
}

// spent returns the effort of the statement so far.
func (i *interrupt) spent() effort {
	if i.began == 0 {
		return i.effort
	}
	return effort{i.effort.time + time.Duration(ticks()-i.began), i.effort.asked}
}

// Err implements context.Context.
//
// What it returns becomes the file's failure, so that the file refuses to commit. SQLite would
// commit a statement with RETURNING when it is reset. After a commit it returns nil, because SQLite
// asks once more then, and would report an interruption of a statement that has taken effect.
func (i *interrupt) Err() error {
	f := i.file
	if i.ctx == nil || f.committed {
		return nil
	}
	if f.failure != nil {
		return f.failure
	}
	if limited, ok := i.ctx.(limit.Context); ok {
		if err := limited.CheckCPU(); err != nil {
			f.failure = newInterruptedError(err)
			return f.failure
		}
	}
	if i.effort.asked++; i.began == 0 && i.effort.asked > shortAsked && !i.deadline.IsZero() {
		i.began = ticks()
	}
	if err := i.ctx.Err(); err != nil && !i.inOvertime(err) {
		callers, spent := i.callers(err), i.spent()
		isDue := !callers && (!i.isPatient || spent.asked > patientAsked)
		if isDue || spent.time >= longStatement || spent.asked >= longAsked {
			f.failure = newInterruptedError(err)
			if callers {
				i.byCaller = f.failure
			}
			return f.failure
		}
	}
	if i.asked++; i.asked%leaseEvery == 0 {
		f.alive()
	}
	return f.failure
}

func (i *interrupt) inOvertime(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) && i.file.change.inOvertime(i.ctx)
}

func newInterruptedError(cause error) *Error {
	return &Error{Code: Interrupted, cause: cause,
		Message: fmt.Sprintf("the statement was interrupted and has changed nothing: %v", cause)}
}

// callers reports whether the context has ended with err because of the caller's deadline.
func (i *interrupt) callers(err error) bool {
	at, ok := i.ctx.Deadline()
	return ok && !i.deadline.IsZero() && !at.Before(i.deadline) && !time.Now().Before(i.deadline) &&
		errors.Is(err, context.DeadlineExceeded)
}

// Context returns the context of an event for use with [DB.Std]. It is never done.
//
// database/sql refuses all work once its context is done, also if only the caller has gone. With
// this one it goes on, and the statements still obey ctx as those of [DB.Exec] do.
func Context(ctx context.Context) context.Context {
	return context.WithValue(context.WithoutCancel(ctx), originalKey{}, ctx)
}

type originalKey struct{}

// original undoes Context, unless a deadline or a cancellation was added since.
func original(ctx context.Context) context.Context {
	if o, ok := ctx.Value(originalKey{}).(context.Context); ok && ctx.Done() == nil {
		return o
	}
	return ctx
}
