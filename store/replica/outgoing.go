package replica

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
)

// outgoing is the frame being filled for one node.
type outgoing struct {
	to   ring.NodeID
	body []byte
}

func (m *member) send(msg *raftpb.Message) {
	to, ok := m.nodes.of(ring.ReplicaID(msg.GetTo()))
	if !ok {
		return
	}
	if msg.GetType() == raftpb.MsgSnap {
		m.sendSnapshot(to, msg)
		return
	}
	if msg.GetType() == raftpb.MsgApp && m.holdNotice(to, msg) {
		return
	}
	m.addToFrame(to, msg)
}

// notice is an append without entries that waits for the tick after the next.
type notice struct {
	to   ring.NodeID
	msg  *raftpb.Message
	aged bool // it has waited through one tick
}

// holdNotice holds back an append without entries. Usually it only tells a follower the new commit
// index, right after the follower has acknowledged the entries. Sent at once, it would cost both
// sides a message, a write and a response. The next append with entries carries the same index and
// replaces it; otherwise it leaves at the second tick. To Raft this looks like a slow network.
func (m *member) holdNotice(to ring.NodeID, msg *raftpb.Message) bool {
	i := 0
	for i < len(m.notices) && m.notices[i].to != to {
		i++
	}
	switch empty := len(msg.GetEntries()) == 0; {
	case empty && i < len(m.notices):
		m.notices[i].msg = msg
	case empty:
		m.notices = append(m.notices, notice{to: to, msg: msg})
	case i < len(m.notices):
		m.notices = append(m.notices[:i], m.notices[i+1:]...)
		return false
	default:
		return false
	}
	return true
}

func (m *member) sendNotices() {
	kept := m.notices[:0]
	for _, n := range m.notices {
		if n.aged {
			m.addToFrame(n.to, n.msg)
		} else {
			kept = append(kept, notice{n.to, n.msg, true})
		}
	}
	clear(m.notices[len(kept):])
	m.notices = kept
}

// addToFrame adds a message to the frame for a node.
func (m *member) addToFrame(to ring.NodeID, msg *raftpb.Message) {
	// A frame has room for the largest entry, and for little else. A larger frame is not sent.
	if es := msg.GetEntries(); len(es) > 0 && len(es[0].GetData()) > FrameBytes {
		m.d.flushOne(m.d.outgoing(to))
	}
	o := m.d.outgoing(to)
	body, err := appendMessage(o.body, m.id, msg)
	if err != nil {
		m.halt(fmt.Errorf("cannot encode a message: %w", err))
		return
	}
	if o.body = body; len(body) >= FrameBytes {
		m.d.flushOne(o)
	}
}

func (m *member) ping(p *group.Ping) {
	to, ok := m.nodes.of(p.To)
	if !ok {
		return
	}
	o := m.d.outgoing(to)
	if o.body = appendPing(o.body, m.id, p); len(o.body) >= FrameBytes {
		m.d.flushOne(o)
	}
}

func (d *Driver) outgoing(to ring.NodeID) *outgoing {
	i := slices.IndexFunc(d.out, func(o outgoing) bool { return o.to == to })
	if i < 0 {
		i = len(d.out)
		d.out = append(d.out, outgoing{to: to})
	}
	o := &d.out[i]
	if len(o.body) == 0 {
		o.body = append(o.body, frameVersion)
	}
	return o
}

func (d *Driver) flush() {
	for i := range d.out {
		d.flushOne(&d.out[i])
	}
}

func (d *Driver) flushOne(o *outgoing) {
	if len(o.body) > 1 {
		d.stats.frames.Add(1)
		d.cfg.Network.SendRaft(o.to, o.body)
		o.body = o.body[:0]
		if cap(o.body) > 2*FrameBytes {
			o.body = nil
		}
	}
}
