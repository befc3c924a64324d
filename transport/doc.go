// Package transport defines what travels between nodes and clients: frames, codes and bodies. It
// checks all limits before decoding, treats Raft's and objects' data as bytes, and leaves
// connections to package transport/tcp. [Retry] is the policy for failed requests.
//
// # Routing
//
// The client ([github.com/ringfence/ringfence/transport/client]) hashes an object's ID to a shard
// ([github.com/ringfence/ringfence/ring.Ring.ShardOf]) and sends a [Call] to the presumed owner,
// initially the one that its copy of the ring prefers. A wrong guess is harmless: package
// node/internal/frontend refuses the call with a better hint in the [Reply]. The owner puts the
// call into the object's mailbox: see [github.com/ringfence/ringfence/actor], or
// [github.com/ringfence/ringfence/node] for the whole call.
//
// A client avoids unreachable or stopping nodes for a while. It probes connections with waiting
// calls, and counts unanswered probes rather than time, so as not to mistake its own pause for a
// dead node.
//
// # Order
//
// The calls of an actor.Ref form a stream on one connection, and a generation number marks each
// round of resending. Once a call did not run, the node refuses the rest of that generation. The
// client awaits all answers, raises the generation and resends what did not run, in order. Calls
// therefore arrive in order or fail, even when the owner changes.
//
// A JavaScript stub's calls also form a [Series]: once one is aborted, the later ones do not run.
// When a reset or a lost lease fails one, the node refuses the rest of the generation, even calls
// in the mailbox. The client fails those in the series, as after a lost connection, and resends the
// others. Only a refused or unsent call ends as "did not run".
//
// # Late calls
//
// Bytes from a lost connection may still arrive, so a redialing client names that connection and
// the node stops reading it. Because clocks differ, a call carries its remaining time and its
// connection's age instead of a deadline. The node refuses a call that expired in transit, and
// times any other from its arrival. The client enforces the deadline itself.
//
// Not for applications.
package transport
