package hosting

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/private"
)

// MovedText is the text of [actor.ErrMoved].
const MovedText = private.MovedText

// Returned turns the error that a method or constructor returned into the one that its caller gets.
// The outcome is Ran. An *Error inside err keeps its code, application name and flags. Any other
// error becomes an application error without a name.
func Returned(err error) *actor.Error {
	out := &actor.Error{Code: actor.CodeApp}
	if e := (*actor.Error)(nil); errors.As(err, &e) {
		*out = *e
	} else if errors.Is(err, context.DeadlineExceeded) {
		out.Code = actor.CodeDeadline
	}
	if _, ok := err.(*actor.Error); !ok {
		// The text around the error is useful, and contains the name and the object already.
		out.Message = err.Error()
	} else if out.Message == "" {
		out.Message = (&actor.Error{Code: out.Code}).Error()
	}
	out.Outcome, out.Remote = actor.Ran, true
	return out
}

// RefusesAlarmRetry reports whether err contains a result of [actor.NoAlarmRetry].
func RefusesAlarmRetry(err error) bool {
	_, ok := errors.AsType[*private.NoRetry](err)
	return ok
}

// failure returns err, or nil if err is a nil *Error. If a method returns such a nil pointer as its
// error, the interface is not nil.
func failure(err error) error {
	if e, ok := err.(*actor.Error); ok && e == nil {
		return nil
	}
	return err
}
