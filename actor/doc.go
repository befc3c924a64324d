// Package actor is for writing classes of durable objects and for calling objects. It imports
// nothing else of the module, so a program that only calls objects links no database.
//
// # Classes
//
// A class is a constructor and the exported methods of what it returns:
//
//	type Counter struct{ s *actor.State }
//
//	func NewCounter(_ context.Context, s *actor.State) (*Counter, error) { return &Counter{s}, nil }
//
//	func (c *Counter) Increment(ctx context.Context, by int64) (int64, error) {
//		n, _, err := actor.Get[int64](ctx, c.s.Storage(), "n")
//		if err != nil {
//			return 0, err
//		}
//		return n + by, c.s.Storage().Put(ctx, "n", n+by) // the reply leaves when this is durable
//	}
//
//	var class = actor.Define("Counter", NewCounter)
//
// Give your classes to cmd.Main or node.New. An object runs one event at a time: a call, or its
// alarm. Each event gets a context, and storage works only with that context.
//
// # Storage
//
// [Storage] holds values under keys. Everything an event writes takes effect as one batch when the
// event ends, even if it ends with an error. [Storage.Transaction] undoes writes if its function
// fails. [Storage.SetAlarm] wakes the object at a given time; see [AlarmInfo].
//
// New code meets objects that older code has stored. If it cannot read them as they are,
// [StateVersion] upgrades each of them once, and keeps older code away from it.
//
// # Calls
//
// A [Ref] refers to an object that you call. The method Object of a client or of [State] returns
// one, without I/O. Calls of one Ref arrive in the order in which they were made, or fail:
//
//	n, err := actor.Call[int64](ctx, client.Object("Counter", "visits"), "Increment", 1)
//
// With [Idempotent], a call takes effect once however often it is sent.
//
// # Errors
//
// Every error that crosses the API is an [*Error]. Its Outcome says whether you may send the call
// again. After [DidNotRun] the call had no effect. After [MayHaveRun] it may or may not have run.
// After [Ran] the error is the result of the call. Use errors.Is with the sentinels below.
//
// The table shows code, sentinel, usual outcome and flags: r Retryable, o Overloaded, m Remote, x
// Reset, - none. Flags in brackets are set only where they apply. An error that a method returns
// from its own storage operations or calls counts as the method's result: Ran, and Remote.
//
//	 1 CodeMoved         ErrMoved          any        r x (m)
//	     The owner's lease is over: another node has the object, or will have it. If the call did
//	     not run, call again; otherwise read what became of it, or use Idempotent.
//	 2 CodeNotOwner      ErrNotOwner       DidNotRun  r
//	     The node that was asked does not own the object. The client has tried others until the
//	     deadline. Call again.
//	 3 CodeOverloaded    ErrOverloaded     DidNotRun  o (m x r)
//	     A queue is full. Call less often, and not again at once. With x, a batch or a critical
//	     section took longer than 30 s.
//	 4 CodeCallCycle     ErrCallCycle      DidNotRun  - (m)
//	     The call came back to an object that waits for it, or two objects called each other at
//	     the same time; the text names them. Change the calls, or make the class Reentrant or
//	     Interleaved.
//	 5 CodeBatchTooLarge ErrBatchTooLarge  Ran        m
//	     The operation would make the event's batch too large. It wrote nothing; earlier writes
//	     stay. Write less at a time, with Sync between.
//	 6 CodeNotInEvent    ErrNotInEvent     Ran        m
//	     Storage was used outside a running event of its activation. Pass on the method's
//	     context.
//	 7 CodeUnknownClass  ErrUnknownClass   DidNotRun  -
//	     No node has such a class. Correct the name, or start nodes that have the class.
//	 8 CodeUnknownMethod ErrUnknownMethod  DidNotRun  -
//	     The class has no such callable method; the text lists those it has.
//	 9 CodeBadArgument   ErrBadArgument    DidNotRun  - (m)
//	     The argument, the ID or an operation's parameter is not acceptable. If it ran, the reply
//	     does not fit the variable.
//	10 CodeDeadline      ErrDeadline       any        (r m)
//	     The call's time was up. As for ErrMoved, with more time.
//	11 CodeStopping      ErrStopping       DidNotRun  (r)
//	     The node or the client is stopping. With r call again; otherwise the client was closed.
//	12 CodePanic         ErrPanic          Ran        m x
//	     The class's code panicked. The event's uncommitted writes are dropped and the activation
//	     is reset. The node's log has the stack.
//	13 CodeAborted       ErrAborted        Ran        m x
//	     The class's code called State.Abort, and the activation is reset. If it may have run,
//	     another event did.
//	14 CodeConstructor   ErrConstructor    DidNotRun  m x
//	     The class's constructor failed, so the method did not run. The next call runs the
//	     constructor again.
//	15 CodeApp           –                 Ran        m
//	     The method returned an error. App is the name that Fail gave it.
//	16 CodeInternal      ErrInternal       any        (r m)
//	     Something that should not happen. Report it.
//	17 CodeCanceled      ErrCanceled       any        (r m)
//	     The caller's context was cancelled.
//	18 CodeUnreachable   ErrUnreachable    any        (r)
//	     No node could be asked, or the connection was lost before the answer. As for ErrMoved.
//	19 CodeStorageFull   ErrStorageFull    Ran        m
//	     The object would hold more than its class's StorageLimit. The operation wrote nothing;
//	     reads and deletions work.
//	20 CodeInterrupted   ErrInterrupted    MayHaveRun -
//	     A call with the same idempotency key was cut off after part of its effects, and is not
//	     run again. Look at the object, and go on with a new key.
//	21 CodeNotStored     ErrNotStored      Ran        -
//	     A call with the same idempotency key ran; its reply was too large to be stored. Read
//	     what you need by another call.
//	22 CodeQuarantined   ErrQuarantined    DidNotRun  -
//	     Nodes that ran the object died one after the other, so none of its events runs for a
//	     while, longer each time. Correct the class, or call again later.
//	23 CodeUnauthenticated ErrUnauthenticated DidNotRun -
//	     A port for applications does not know the caller. Log in.
//	24 CodeForbidden     ErrForbidden      DidNotRun  -
//	     The caller, or the web page that it calls from, may not do that.
//	25 CodeNewerState    ErrNewerState     DidNotRun  -
//	     Newer code has stored the object's state, see StateVersion, and no node with that code can
//	     take the call. Update the nodes.
//
// # For hosts
//
// Names that say "For hosts", and interfaces such as [Backend] and [Runtime], are for packages that
// run objects. Classes and callers do not need them.
package actor
