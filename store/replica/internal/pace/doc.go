// Package pace decides when the appends of Raft groups leave for another node.
//
// Socket buffers and routers serve bytes in the order of arrival, so a heartbeat waits for all
// that was sent before it. A [Sender] therefore keeps in flight only what the link carries in
// little more than a round trip. It learns that from marks, which the other node acknowledges. The
// other appends wait in a line for each group, and the lines take turns, piece by piece. An
// [Assembler] joins the pieces. [Disk] bounds the queue of the leader's own disk, and [Chunks]
// that of a snapshot.
//
// The package is pure. It repeats no append: Raft does that if one is lost. Its clock must not
// jump, and should agree with those of other nodes.
package pace
