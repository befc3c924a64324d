package client

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
)

// A call that expires before it runs is retryable, also if the owner notices that first. A deadline
// that the object's code reports is that code's own error.
func TestOwnersDeadlineIsRetryable(t *testing.T) {
	deadline := transport.Reply{Code: uint16(actor.CodeDeadline), Outcome: uint8(actor.DidNotRun)}
	if !replyError(actor.ID{}, &deadline).Retryable {
		t.Error("a call that expired at its owner is not retryable")
	}
	deadline.Outcome, deadline.Flags = uint8(actor.Ran), transport.FlagRemote
	if replyError(actor.ID{}, &deadline).Retryable {
		t.Error("the error of a method is retryable")
	}
}
