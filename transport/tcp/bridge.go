package tcp

import (
	"context"
	"net"
	"time"

	"github.com/ringfence/ringfence/transport"
)

// A relay carries a second connection, from a client to a member, in the chunks of a connection
// with transport.PurposeRelay. The second one has its own handshake and its own TLS, so the
// relaying node can neither read it nor lend it its own rights. Both ends of the first connection
// bridge it to a net.Conn: the node to the member's socket, and the client to a pipe.

// relayBuffer replaces sendBuffer on a relay. A large buffer takes nothing for a long time, and
// then much at once. On a slow network, the sender behind it would reach its write timeout.
const relayBuffer = 64 << 10

// full reports whether the send buffer takes no more frames. The caller must hold the lock.
func (c *Conn) full() bool {
	return len(c.buf) >= sendBuffer ||
		c.purpose == transport.PurposeRelay && len(c.buf) >= relayBuffer
}

// sendFrom sends all that it reads from nc as chunks, until nc or c ends.
func (c *Conn) sendFrom(nc net.Conn) {
	buf := make([]byte, transport.MaxRelayBody)
	for {
		n, err := nc.Read(buf)
		if n > 0 && c.Send(context.Background(), transport.Header{Kind: transport.KindChunk},
			func(b []byte) []byte { return append(b, buf[:n]...) }) != nil {
			return
		}
		if err != nil {
			return
		}
	}
}

// passChunk writes a chunk to nc. It blocks the reader of c, which calls it: that slows the sender.
func (c *Conn) passChunk(nc net.Conn, chunk []byte) error {
	c.flushBatch() // the other direction must not wait for this one
	_ = nc.SetWriteDeadline(time.Now().Add(bulkWrite))
	_, err := nc.Write(chunk)
	return err
}
