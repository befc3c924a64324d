// Package family lets one class serve many names. The classes of Workers projects come and go with
// deployments, while a host gets its classes once.
package family

import (
	"context"
	"time"
)

// Family says which names a class serves. The class is not served under its own name, and a class
// that a host was given by name goes first.
type Family struct {
	// Serves must not block. If it is not sure, it says yes, and the constructor may still fail
	// with actor.CodeUnknownClass.
	Serves func(class string) bool
	Names  func() []string
	// Quiet reports whether calls of a method are the family's own, which tails do not show. They
	// belong to Work, so they may begin while a shard is paused.
	Quiet func(method string) bool
	// ServeDirect answers the calls of DirectMethod at the object's owner, in msgpack. It may block.
	// They are no events, and pass neither Authorize nor the output gate. So it must check its
	// caller, and its result must not depend on storage.
	//
	// conn ends with the connection of the call, and is the same for all calls of that connection.
	// It never ends for a caller in this process.
	ServeDirect func(conn context.Context, arg []byte) []byte
	// Direct is used if ServeDirect is nil.
	Direct       func(arg []byte) []byte
	DirectMethod string
	Work         Work // may be nil
	// NoteStop says that all further hand-overs belong to the stop of the process. It may be nil.
	NoteStop func()
	// DelayAlarm returns how much longer an alarm that is due must wait. It gets what the
	// constructor has returned, and has that object's turn. It may be nil.
	DelayAlarm func(object any, due time.Time) time.Duration
	// IdempotencyTTL returns that option for what the constructor has returned, or 0. It must take
	// no lock, and may be nil.
	IdempotencyTTL func(object any) time.Duration
	// Version returns the version of the code that last ran in what the constructor has returned, or
	// "". It must take no lock, and may be nil.
	Version func(object any) string
}

// Work is the work of a family's objects that outlasts their events, such as a stream.
type Work interface {
	// Depart says that a shard is to be handed over. When it returns, each piece of work there
	// counts as an event until its deadline. A nil deadline says that the hand-over has ended.
	Depart(shard int, deadline func(began time.Time) time.Time)
	// HasAged reports whether a shard has work whose age is between two bounds.
	HasAged(shard int, least, most time.Duration) bool
	// HasOnlyTimers reports whether distant timers delay a shard's hand-over, and no other work that
	// is at least as old as least.
	HasOnlyTimers(shard int, least time.Duration) bool
	// Needs reports whether work in this process runs in a shard, or may call it.
	Needs(shard int) bool
}

// Answer is the cause of an error whose caller gets Value as a result, in msgpack. For tails and
// metrics the call has failed all the same.
type Answer struct{ Value []byte }

func (*Answer) Error() string { return "the result says that the call has failed" }

// Refusal is the cause of an error with which the family's handler refuses a call before any code
// of the application has run. The caller hears that the call did not run.
type Refusal struct{}

func (Refusal) Error() string { return "the call was refused before its method" }
