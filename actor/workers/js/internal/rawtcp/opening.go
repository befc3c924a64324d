package rawtcp

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/ringfence/ringfence/transport"
)

// gossipOpening begins each stream of gossip: memberlist's mark for a label, and gossip.Label.
const gossipOpening = "\xf4\x09ringfence"

// openingSize is how many bytes checkOpening needs. No node acts on fewer.
const openingSize = len(gossipOpening)

// ErrOwnProtocol is the error of a write that would speak to a node.
var ErrOwnProtocol = errors.New("cannot write to the socket: these bytes begin a protocol of " +
	"Ringfence, which no socket may speak; use a binding to call objects")

// checkOpening refuses the first bytes of a client or a member. A node may have an address that no
// process knows, as behind NAT or a load balancer. Without TLS, whoever reaches it has all rights.
func checkOpening(sent []byte) error {
	if len(sent) < openingSize {
		return nil
	}
	hello := binary.LittleEndian.Uint32(sent) <= transport.MaxHelloBody &&
		sent[8] == transport.FrameVersion && sent[9] == byte(transport.KindHello)
	if hello || bytes.HasPrefix(sent, []byte(gossipOpening)) {
		return ErrOwnProtocol
	}
	return nil
}

// beginsLMTP reports whether the first bytes are those without which --lmtp takes no mail.
func beginsLMTP(sent []byte) bool {
	return len(sent) >= 4 && bytes.EqualFold(sent[:4], []byte("LHLO"))
}
