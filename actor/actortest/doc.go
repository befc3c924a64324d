// Package actortest runs objects of a class in a plain go test, without network, disk or node. It
// uses the same runtime as a node, with a shard in memory.
//
//	func TestCounter(t *testing.T) {
//		synctest.Test(t, func(t *testing.T) {
//			c := actortest.New[*Counter](t, actor.Define("Counter", NewCounter), "visits")
//			n, err := actor.Call[int64](t.Context(), c, "Increment", 2)
//			…
//			c.Advance(time.Hour) // alarms, schedules and retries that are due run
//			c.Evict()            // memory is gone, storage is not
//			c.MoveAt(2)          // before the second access to storage from now, the object moves
//		})
//	}
//
// # Time
//
// Within synctest.Test time is virtual. Idle time costs nothing once the objects have left memory,
// except that a set alarm takes a few milliseconds for each day. Outside, everything works except
// [Object.Advance] and [Object.FireAlarm]. Messages leave after the call that sent them has
// returned: Advance(0) waits until they have arrived.
//
// # Applications and users
//
// [WithApp] adds the classes and the Authorize of a cmd.App, and [Authorize] only such a function.
// A call comes from the user that [actor.WithCaller] has put into its context:
//
//	cart := actortest.New[*Cart](t, cartClass, "ann", actortest.WithApp(app))
//	ann := actor.WithCaller(t.Context(), actor.Principal{Role: "user", Name: "ann"})
//	err := cart.Call(ann, "Add", "tea", nil)
//
// For Authenticate and the pages, see package node/nodetest.
//
// # Limits
//
// Calls, storage, mailboxes and WebSockets have the limits of a node. One thing differs: the test's
// own calls have only the deadline of their context, while a client gives up after 30 s by default.
//
// # Faults
//
// [Object.Move] and [Object.MoveAt] move the object to another machine, [Object.FailCommit] loses a
// batch, and [Object.Hold] delays all writes until [Object.Release]. So a test can show what
// callers see, and what is stored, when an owner is lost at the worst moment.
// [Object.SetRestored] stands for a restore of the cluster.
//
// # WebSockets
//
// [Object.Connect] opens a WebSocket of the object. It stays open while the object is evicted,
// moves and changes its code.
//
// # Other objects
//
// The object can call objects of its own class, and of those given by [With]. [Update] switches
// them all to another version of their class. For clusters of several nodes, see package
// node/nodetest.
package actortest
