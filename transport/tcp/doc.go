// Package tcp carries frames over TCP. It has connections on which many calls can be under way, a
// server with a handshake, and links that reconnect.
//
// A [Conn] has one goroutine that reads and one that writes. Senders append frames to the
// connection's buffer and continue. The writer first lets other senders run, and then sends all
// collected frames with one system call. When several frames have arrived together, the reader
// handles all of them, and then sends the answers together. A handler that blocks or runs long must
// call [Conn.Yield], and another goroutine continues to read. All buffers are bounded: if there is
// no room, [Conn.Send] waits and [Conn.TrySend] fails. Calls, Raft and bulk data have separate
// connections (transport.Purpose), so none of them waits behind another.
//
// A caller in the server's own process can connect without a socket: see [Server.Pipe].
//
// A server stops in two steps. [Server.GoAway] tells callers to start nothing new. [Server.Quiesce]
// waits until they have closed their connections.
//
// Whatever a peer sends or fails to send, the worst result is the end of its own connection. The
// time limits are 5 s for the handshake, 10 s for each 256 KiB of a frame that has begun, and 10 s
// for each 256 KiB written, or 30 s for bulk data. On Linux, bytes may stay unacknowledged for 30 s,
// or for 3 s on a connection for Raft.
//
// Not for applications.
package tcp
