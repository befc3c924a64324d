// Package nodetest runs whole clusters in one process, to test classes and the programs that use
// them. Gossip, Raft, Pebble and the wire protocol run as in production. Only the network and the
// disks are in memory.
//
//	synctest.Test(t, func(t *testing.T) {
//		c := nodetest.Start(t, 3, actor.Define("Counter", NewCounter))
//		ref := c.Client().Object("Counter", "visits")
//		…
//		c.Kill(c.Owner("Counter", "visits")) // the next call waits for the new owner
//	})
//
// Use package actor/actortest to test a single object.
//
// # Applications and users
//
// [StartApp] runs a cmd.App: its classes, the stock classes, its Authorize, and its web port with
// Authenticate and the pages. [Cluster.Web] returns an HTTP client for that port.
//
//	c := nodetest.StartApp(t, 3, app)
//	res, err := c.Web().Get("http://app/")
//	ann := actor.WithCaller(t.Context(), actor.Principal{Role: "user", Name: "ann"})
//	err = c.Client().Object("Cart", "ann").Call(ann, "Add", "tea", nil)
//
// Authorize also sees the requests of [Cluster.Client] that name no user, as anonymous ones.
//
// # WebSockets
//
// [Cluster.Connect] opens a WebSocket of an object, through a gateway outside of all nodes. To pass
// Authenticate or a page on the way, give [Cluster.Web] to a library for WebSockets.
//
// # Limits
//
// The nodes are real, so they have all limits of a node.
//
// # Faults
//
// [Cluster.Kill] cuts a node's power: its disk keeps what was synced, and messages on their way are
// lost. [Cluster.KillAt] does so in the middle of a write. [Cluster.Cut], [Cluster.Stop],
// [Cluster.Restart], [Cluster.Add], [Cluster.Leave] and [Cluster.Move] do what their names say, and
// [Cluster.Network] has finer faults. [Cluster.Settle] waits until all changes are finished.
//
// [Cluster.SlowLinks], [Cluster.LimitLinks] and [Cluster.SlowDisk] make a node slow but leave it
// alive. Each lasts across restarts.
//
// [Cluster.Update] restarts a node with other versions of its classes, as a rolling update does.
//
// # Time
//
// Within synctest.Test time is virtual. Goroutines still run in any order. Outside of
// synctest.Test, time is real.
//
// Idle time is not free here, because heartbeats, leases and gossip go on. A cluster of three forms
// in a tenth of a second. Each idle minute then takes about 0.3 s of CPU time, or 0.05 s with one
// node. [Cluster.Skip] passes a day in about 0.4 s, with the nodes switched off. For weeks of
// alarms, use package actor/actortest.
//
// In virtual time, a test must not wait for anything outside of the test, and must not hold a lock
// while it waits for time to pass. Time only moves while all goroutines wait. So a loop that calls
// a cluster of one from within (node.Node.Client) must pause. Everything that a test starts must
// end within 30 seconds of virtual time after the test.
package nodetest
