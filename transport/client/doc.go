// Package client calls the objects of a Ringfence cluster. It links no database.
//
//	c, err := client.Dial(ctx, []string{"10.0.0.5:7420"}, nil)
//	…
//	defer c.Close()
//	left, err := actor.Call[int](ctx, c.Object("Stock", "umbrella"), "Sell", 2)
//
// One [Client] is enough for a program, and safe for concurrent use. [Client.Object] does no I/O.
//
// # Order
//
// Calls of one reference run in the order in which Call or Start was called, or fail; they are
// never reordered. Calls of different references run in parallel.
//
// # What is sent again
//
// If a call did not run, the client sends it again until the deadline. If it may have run, the
// client sends it again only if it has an idempotency key ([actor.Idempotent]). All other errors go
// to the caller, who decides by their Outcome.
//
// # When nodes stop or die
//
// A node that stops hands its objects over, and no call fails unless it outlasts the node's
// --drain-timeout. The client notices a node that falls silent after about a second, see
// [Options].KeepAlive. Calls in flight to it may have run; all others go to the next owner.
package client
