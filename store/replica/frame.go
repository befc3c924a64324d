package replica

import (
	"encoding/binary"
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
)

// A Raft frame carries messages of many groups from one node to another. Its body is a version byte
// and then items:
//
//	uvarint(group << 3 | kind) ‖ message                           kind 0: Raft (frame_message.go)
//	uvarint(group << 3 | kind) ‖ uvarint(from, to, term, number)   kinds 1 to 4: a Ping
//
// Kinds 6 and 7 are in frame_link.go. The heartbeats and requests of all groups that tick together
// share one frame.
const frameVersion = 3

const (
	itemMessage = iota
	itemPing    // itemPing + PingKind
)

// FrameBytes is the size at which a frame is sent. A single message may be larger.
const FrameBytes = 256 << 10

// GroupMessage is a message for a group: one of Raft's or, if Message is nil, a Ping.
type GroupMessage struct {
	Group   ring.GroupID
	Message *raftpb.Message
	Ping    group.Ping
}

// appendItem appends the head of an item to a frame's body.
func appendItem(b []byte, g ring.GroupID, kind uint64) []byte {
	return binary.AppendUvarint(b, uint64(g)<<3|kind)
}

func appendMessage(b []byte, g ring.GroupID, m *raftpb.Message) ([]byte, error) {
	at := len(b)
	out, err := appendRaft(appendItem(b, g, itemMessage), m)
	if err != nil {
		return out[:at], err
	}
	return out, nil
}

// CheckMessage encodes a message of Raft as a Driver does, and returns the error with which the
// Driver would halt the sender. Snapshots travel apart and do not pass. It is for the simulation.
func CheckMessage(m *raftpb.Message) error {
	_, err := appendRaft(nil, m)
	return err
}

func appendPing(b []byte, g ring.GroupID, p *group.Ping) []byte {
	b = appendItem(b, g, itemPing+uint64(p.Kind))
	for _, v := range [...]uint64{uint64(p.From), uint64(p.To), p.Term, p.Number} {
		b = binary.AppendUvarint(b, v)
	}
	return b
}

// decodeFrame reads a frame's body into r. The messages do not alias b.
func (r *received) decodeFrame(as *assemblers, b []byte) error {
	if len(b) == 0 {
		return errors.New("replica: empty Raft frame")
	}
	if b[0] != frameVersion {
		return fmt.Errorf("replica: Raft frame of version %d; this build reads version %d",
			b[0], frameVersion)
	}
	b = b[1:]
	for len(b) > 0 {
		head, n := binary.Uvarint(b)
		if n <= 0 || head>>3 > 1<<31 {
			return errors.New("replica: Raft frame: bad group")
		}
		gm := GroupMessage{Group: ring.GroupID(head >> 3)}
		var err error
		b = b[n:]
		switch kind := head & 7; kind {
		case itemMessage:
			gm.Message, b, err = decodeRaft(b)
		case itemPiece:
			gm.Message, b, err = r.decodePiece(as, gm.Group, b)
		case itemSignal:
			b, err = r.link.decodeSignal(head>>3, b)
		default:
			gm.Ping, b, err = decodePing(b)
			if gm.Ping.Kind = group.PingKind(kind - itemPing); gm.Ping.Kind > group.PingDecline {
				err = errors.New("an item of unknown kind")
			}
		}
		if err != nil {
			return fmt.Errorf("replica: Raft frame: message of group %d: %w", gm.Group, err)
		}
		if gm.Message != nil || gm.Ping != (group.Ping{}) {
			r.msgs = append(r.msgs, gm)
		}
	}
	return nil
}

func decodePing(b []byte) (p group.Ping, rest []byte, err error) {
	var v [4]uint64
	for i := range v {
		n := 0
		if v[i], n = binary.Uvarint(b); n <= 0 || v[i] == 0 {
			return p, nil, errors.New(
				"a request or promise is cut short, or one of its numbers is 0")
		}
		b = b[n:]
	}
	return group.Ping{
		From:   ring.ReplicaID(v[0]),
		To:     ring.ReplicaID(v[1]),
		Term:   v[2],
		Number: v[3],
	}, b, nil
}
