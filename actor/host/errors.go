package host

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// Cloudflare's Durable Objects use these texts.
const (
	textCount = "Durable Object is overloaded. Too many requests queued."
	textBytes = "Durable Object is overloaded. Too much data queued."
	textAge   = "Durable Object is overloaded. Requests queued for too long."
	textRate  = "Durable Object is overloaded. Too many requests for the same object within a " +
		"10 second window."
	textSection = "A call to blockConcurrencyWhile() in a Durable Object waited for too long. " +
		"The call was canceled and the Durable Object was reset."
	textNested  = "blockConcurrencyWhile() calls are nested too deeply."
	textTimeout = "Durable Object storage operation exceeded timeout which caused object to be " +
		"reset."
	textAbort = "Application called abort() to reset Durable Object."
)

const textConstructor = "The Durable Object's constructor did not finish in time, and the object " +
	"was reset. It is slow, or has waited for another object that holds its isolate; " +
	"`ringfence doctor` names that object."

const moving = "the object is moving to another node"

func refused(code actor.Code, id actor.ID, format string, args ...any) *actor.Error {
	return &actor.Error{Code: code, Outcome: actor.DidNotRun, Object: id,
		Message: fmt.Sprintf(format, args...)}
}

func overloaded(id actor.ID, text string) *actor.Error {
	return &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.DidNotRun, Overloaded: true,
		Object: id, Message: text}
}

// moved returns the error of a storage access, or for a reply that must not leave, after the lease
// is over.
func moved(id actor.ID, l shard.Lease, why *shard.MovedError) *actor.Error {
	e := &actor.Error{Code: actor.CodeMoved, Outcome: actor.MayHaveRun, Retryable: true,
		Reset: true, Message: hosting.MovedText,
		Object: id, Epoch: uint64(l.Epoch()), Token: uint64(l.Token())}
	if why == nil {
		return e
	}
	if why.CurrentToken != 0 || why.CurrentEpoch != 0 {
		e.Message = fmt.Sprintf("%s (now epoch %d, token %d)", hosting.MovedText, why.CurrentEpoch,
			why.CurrentToken)
	} else if why.IsCutOff {
		e.Message += " (or a majority of its nodes is down; see `ringfence doctor`)"
	}
	return e.WithCause(why)
}

// waited returns the error for a wait that the caller's context ended.
func waited(id actor.ID, cause error, outcome actor.Outcome, what string) *actor.Error {
	e := &actor.Error{Code: actor.CodeCanceled, Outcome: outcome, Object: id,
		Message: what + ": the context was cancelled"}
	if errors.Is(cause, context.DeadlineExceeded) {
		e.Code, e.Message = actor.CodeDeadline, what+": the deadline has passed"
	}
	return e.WithCause(cause)
}

// leaseEnded reports whether a read failed only because its lease has ended.
func leaseEnded(err error) bool {
	_, ok := errors.AsType[*shard.MovedError](err)
	return ok
}

// tooLarge returns the error for a batch that the lease has refused.
func tooLarge(id actor.ID) *actor.Error {
	return &actor.Error{Code: actor.CodeBatchTooLarge, Outcome: actor.Ran, Remote: true, Object: id,
		Message: fmt.Sprintf("the batch has more than %d MiB, counting the object's name in "+
			"each key, and was dropped; write less at a time", actor.MaxBatchBytes>>20)}
}
