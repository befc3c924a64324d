package replica

import (
	"fmt"
	"math/rand/v2"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/memory"
	"github.com/ringfence/ringfence/store/replica/internal/pace"
)

// PacedNetwork is a Network on which groups take turns, and urgent messages pass bulk data: see
// group.Lane. The frames of SendRaft must arrive in order.
type PacedNetwork interface {
	Network
	// Paces reports whether a node is connected. Nothing is queued for one that is not.
	Paces(to ring.NodeID) bool
	// SendUrgent is SendRaft on a second connection.
	SendUrgent(to ring.NodeID, body []byte)
}

const (
	// maxUnwritten is how many bytes of a node's pieces may wait for the disk before its marks go
	// unanswered. The disk serves all groups in order, so the rest waits where groups take turns.
	maxUnwritten = 4 << 20
	// trailBytes of committed entries may still wait for a node that is to take over a group.
	trailBytes = 2 << 20

	repeatMarkTicks = 4
	sweepTicks      = 600

	// About what the encoding adds to the data.
	messageOverhead, entryOverhead = 32, 5
)

// link is the state of the exchange with one node.
type link struct {
	paced  bool // see PacedNetwork.Paces
	sender pace.Sender
	ack    int64 // has arrived in this round

	owed      pace.Mark // the node's last mark, until it is acknowledged
	assembled int       // bytes from its pieces in this round
	unwritten int       // those of earlier rounds that wait for the disk
}

// linkTime converts the driver's time into one that nodes share, as far as their clocks agree.
func (d *Driver) linkTime(t time.Duration) time.Duration {
	return t + time.Duration(d.born)*time.Millisecond
}

// sendAppend sends an append over a paced link, now or in its group's turn.
func (m *member) sendAppend(o *outgoing, msg *raftpb.Message) {
	es := msg.GetEntries()
	a := pace.Append{Group: m.id, Term: msg.GetTerm(), After: msg.GetIndex(),
		Last: msg.GetIndex() + uint64(len(es))}
	if n := o.sender.Trim(a); n == len(es) && (n > 0 || o.sender.BacklogOf(m.id) > 0) {
		return // only its commit index is new, and the next heartbeat has that too
	} else if n > 0 {
		a.After += uint64(n)
		msg = &raftpb.Message{Type: msg.Type, From: msg.From, To: msg.To, Term: msg.Term,
			Commit: msg.Commit, Index: es[n-1].Index, LogTerm: es[n-1].Term, Entries: es[n:]}
	}
	size := int64(messageOverhead)
	for _, e := range msg.GetEntries() {
		size += int64(len(e.GetData()) + entryOverhead)
	}
	switch {
	case o.sender.Pass(m.id, size):
		m.encode(o, msg)
		m.d.markLink(o, false)
	case o.sender.Admit(m.id, size):
		data, err := appendRaft(make([]byte, 0, size), msg)
		if err != nil {
			m.halt(fmt.Errorf("cannot encode a message: %w", err))
			return
		}
		o.sender.Push(a, rand.Uint64(), data)
	default:
		m.d.stats.shed.Add(1)
	}
}

// dropAppends drops what waits of a group that this node no longer leads.
func (m *member) dropAppends() {
	for _, o := range m.d.out {
		o.sender.Drop(m.id)
	}
}

// trails reports whether much of the committed log still waits for the link to a node. That node
// answers heartbeats in time, but a hand-over to it would leave the shard without an owner.
func (m *member) trails(n ring.NodeID) bool {
	return m.d.outgoing(n).sender.BacklogOf(m.id) > int64(m.g.Waiting())+trailBytes
}

// markLink adds a mark if one is due. A prompt mark ends its frame, because the other node sees it
// only when the whole frame has arrived.
func (d *Driver) markLink(o *outgoing, last bool) {
	if o.sender.NeedsMark(last) {
		mark := o.sender.Mark(d.linkTime(d.now()))
		o.body = appendMark(o.body, mark)
		if mark.Prompt {
			d.flushOne(o)
		}
	}
}

// sendPieces sends as much of what waits as the link takes now.
func (d *Driver) sendPieces(o *outgoing) {
	for p, ok := o.sender.Next(); ok; p, ok = o.sender.Next() {
		o.body = appendPiece(o.body, p)
		d.markLink(o, false)
	}
	d.markLink(o, true)
}

// acknowledgeMark answers the node's last mark, if that is prompt or a frame leaves anyway.
func (d *Driver) acknowledgeMark(o *outgoing) {
	if o.owed.Position != 0 && o.paced && o.unwritten <= maxUnwritten &&
		(o.owed.Prompt || len(o.body) > 1) {
		at := len(o.body)
		o.body, o.owed = appendSignal(o.body, signalAck, o.owed.Position), pace.Mark{}
		d.copyUrgent(o, at)
	}
}

// copyUrgent copies the frame's last item, which begins at an offset, for the second connection.
// That is needed only while the first lags: it has lost a packet, or has just become slower.
//
// The copies end when the first connection seems dead. Otherwise heartbeats would keep a leader
// that can commit nothing.
func (d *Driver) copyUrgent(o *outgoing, at int) {
	if o.sender.Lag(d.linkTime(d.at)) > d.cfg.Timing.Tick/2 && d.delivers(o) {
		o.urgent = append(o.urgent, o.body[at:]...)
	}
}

// delivers reports whether a link is paced and seems alive.
func (d *Driver) delivers(o *outgoing) bool {
	return o.paced && o.sender.Silence(d.linkTime(d.at)) < 2*d.cfg.Timing.Election()
}

// checkPacing asks the network whether a link is paced. That changes with the connection.
func (d *Driver) checkPacing(o *outgoing) {
	n, ok := d.cfg.Network.(PacedNetwork)
	if paced := ok && n.Paces(o.to); paced != o.paced {
		o.paced = paced
		o.sender.Pool = memory.Pool
		o.sender.Reset()
	}
}

// noteLink records what a frame says about its link.
func (d *Driver) noteLink(from ring.NodeID, n linkNews) {
	if n == (linkNews{}) {
		return
	}
	o := d.outgoing(from)
	o.ack, o.assembled = max(o.ack, n.ack), o.assembled+n.assembled
	if n.mark.Position != 0 {
		o.owed = pace.Mark{Position: n.mark.Position, Prompt: n.mark.Prompt || o.owed.Prompt}
	}
}

// serveLinks ends a round: it answers marks, and uses the room that acknowledgements have made.
func (d *Driver) serveLinks() {
	for _, o := range d.out {
		if o.ack != 0 {
			probing := o.sender.Holds(pulseGroup)
			o.sender.Acknowledge(d.linkTime(d.at), o.ack)
			if probing && !o.sender.Holds(pulseGroup) {
				d.pulse.noteLink(d.at, o)
			}
			o.ack = 0
		}
		if n := o.assembled; n > 0 {
			o.assembled, o.unwritten = 0, o.unwritten+n
			d.disk.add(appendJob{flushed: func() { o.unwritten -= n }})
			d.disk.submit()
		}
	}
	d.flush()
	backlog := int64(0)
	for _, o := range d.out {
		backlog += o.sender.Backlog()
	}
	d.stats.backlog.Store(backlog)
	d.grantTurns()
}

func (d *Driver) tickLinks() {
	for _, o := range d.out {
		if d.ticks%repeatMarkTicks == 0 &&
			o.sender.Silence(d.linkTime(d.at)) >= repeatMarkTicks*d.cfg.Timing.Tick {
			d.checkPacing(o)
			if o.paced {
				o.body = appendMark(o.body, o.sender.RepeatMark())
			}
		}
	}
	if d.ticks%sweepTicks == 0 {
		d.assemblers.sweep()
	}
	d.large.forgetGrants()
}
