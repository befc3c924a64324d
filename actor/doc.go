// Package actor is for writing classes of durable objects and for calling objects. A program that
// only calls objects links no database, if `gen --out` has put its stubs into their own package.
//
// Begin with these names:
//
//   - to write a class: [Define], [State], [Storage], [Get], [Fail], [Caller]
//   - to call an object: [Ref], [Call], [Idempotent], [Error]
//   - for later work: [Storage.SetAlarm], [State.Schedule], [State.Send]
//   - as options of a class: [Atomic], [Interleaved], [Internal], [StateVersion], [IdleTimeout]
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
// [Storage] holds values under keys. An event's writes take effect as one batch when it ends, even
// with an error, or earlier if it syncs, awaits or calls another object (see [Atomic]).
// [Storage.Transaction] undoes writes if its function fails. [Storage.SetAlarm] wakes the object at
// a given time; see [AlarmInfo].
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
// # WebSockets
//
// A class whose type is a [SocketHandler] accepts WebSockets. A gateway holds each [Socket], so it
// stays open while the object leaves memory, moves or gets new code. A message leaves when the
// writes before it are durable.
//
// # SQL
//
// Package actor/sqlite gives each object a SQLite database. Its statements share the event's batch
// with the keys.
//
// # Errors
//
// Every error that crosses the API is an [*Error]. Its Outcome says whether you may send the call
// again. After [DidNotRun] the call had no effect. After [MayHaveRun] it may or may not have run.
// After [Ran] the error is the result of the call. Use errors.Is with the sentinels; [Code]
// explains each, and what to do about it.
//
// # Design
//
// Routing ([github.com/ringfence/ringfence/transport]) brings a call to the node that owns the
// object, where it waits in the object's mailbox. The method runs there once, and only its writes
// are replicated, so classes need not be deterministic. The output gate holds the reply until the
// fence ([github.com/ringfence/ringfence/store]) has accepted those writes.
//
// [github.com/ringfence/ringfence/actor/host/tenure] explains the mailbox and the output gate, and
// [github.com/ringfence/ringfence/node] the whole call.
package actor
