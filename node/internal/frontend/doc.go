// Package frontend receives the calls that reach a node, and answers them.
//
// A call comes over a connection, or from an object of this node. It goes to the host if the node
// owns the object's shard. If the shard has no owner for a moment, the call waits in a queue. If
// another node owns it, the call is refused with a hint to that node. Calls of one stream keep
// their order: see [transport.Call].
//
// Not for applications.
package frontend
