package replica

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
)

// outgoing is the frame being filled for one node. An empty frame has its version byte.
type outgoing struct {
	to     ring.NodeID
	body   []byte
	urgent []byte // the frame for the second connection: see copyUrgent
	// prompt says that body has a heartbeat, a promise or a vote. On a busy machine, the wait of
	// another goroutine for a CPU could cost a lease.
	prompt bool
	link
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

// addToFrame adds a message to the frame for a node. An append may wait for a later frame.
func (m *member) addToFrame(to ring.NodeID, msg *raftpb.Message) {
	if o := m.d.outgoing(to); o.paced && group.LaneOf(msg) == group.LaneBulk {
		m.sendAppend(o, msg)
	} else {
		m.encode(o, msg)
	}
}

func (m *member) encode(o *outgoing, msg *raftpb.Message) {
	// A frame has room for the largest entry, and for little else. A larger frame is not sent.
	if es := msg.GetEntries(); len(es) > 0 && len(es[0].GetData()) > FrameBytes {
		m.d.flushOne(o)
	}
	body, err := appendMessage(o.body, m.id, msg)
	if err != nil {
		m.halt(fmt.Errorf("cannot encode a message: %w", err))
		return
	}
	lane := group.LaneOf(msg)
	if msg.GetType() == raftpb.MsgTimeoutNow && m.d.pulse.monitor.IsSick(m.d.cfg.Node) {
		lane = group.LaneUrgent // behind a full link, it would arrive after its transfer has ended
	}
	m.d.extendFrame(o, body, lane)
}

func (m *member) ping(p *group.Ping) {
	if to, ok := m.nodes.of(p.To); ok {
		m.d.sendPing(to, m.id, p)
	}
}

func (d *Driver) sendPing(to ring.NodeID, g ring.GroupID, p *group.Ping) {
	o := d.outgoing(to)
	d.extendFrame(o, appendPing(o.body, g, p), group.LaneOf(nil))
}

// extendFrame takes the frame's body with one more item.
func (d *Driver) extendFrame(o *outgoing, body []byte, lane group.Lane) {
	at := len(o.body)
	o.body = body
	if lane == group.LaneUrgent {
		o.prompt = true
		d.copyUrgent(o, at)
	}
	if len(body) >= FrameBytes {
		d.flushOne(o)
	}
}

func (d *Driver) outgoing(to ring.NodeID) *outgoing {
	i := slices.IndexFunc(d.out, func(o *outgoing) bool { return o.to == to })
	if i < 0 {
		i = len(d.out)
		d.out = append(d.out,
			&outgoing{to: to, body: []byte{frameVersion}, urgent: []byte{frameVersion}})
	}
	o := d.out[i]
	if len(o.body) == 1 {
		d.checkPacing(o)
	}
	return o
}

func (d *Driver) flush() {
	for _, o := range d.out {
		d.acknowledgeMark(o)
		d.sendPieces(o)
		d.flushOne(o)
	}
}

func (d *Driver) flushOne(o *outgoing) {
	if len(o.urgent) > 1 {
		d.stats.frames.Add(1)
		d.cfg.Network.(PacedNetwork).SendUrgent(o.to, o.urgent)
		o.urgent = o.urgent[:1]
	}
	if len(o.body) > 1 {
		d.stats.frames.Add(1)
		if n, ok := d.cfg.Network.(QueueingNetwork); ok && !o.prompt {
			n.QueueRaft(o.to, o.body)
		} else {
			d.cfg.Network.SendRaft(o.to, o.body)
		}
		o.body, o.prompt = o.body[:1], false
		if cap(o.body) > 2*FrameBytes {
			o.body = []byte{frameVersion}
		}
	}
}
