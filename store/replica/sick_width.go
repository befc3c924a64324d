package replica

import (
	"math/rand/v2"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/internal/pace"
	"github.com/ringfence/ringfence/store/replica/pulse"
)

// noteLink tells the monitor how the appends to one node fare.
func (l *pulseLoop) noteLink(now time.Duration, o *outgoing) {
	l.monitor.NoteLink(now, o.to, pulse.Link{
		Delivered: o.sender.Delivered(),
		Backlog:   o.sender.Backlog() > o.sender.BacklogOf(pulseGroup),
		Probing:   o.sender.Holds(pulseGroup),
		Open:      l.d.delivers(o),
	})
	if o.unwritten > maxUnwritten {
		l.monitor.NoteThrottle(now)
	}
}

// sendProbe sends an append of pulseGroup, which the other node drops. It takes turns with real
// appends, and so holds up no heartbeat.
func (l *pulseLoop) sendProbe(to ring.NodeID, bytes int) {
	one := new(uint64(1))
	data, err := appendRaft(nil, &raftpb.Message{Type: new(raftpb.MsgApp), From: one, To: one,
		Term: one, Entries: []*raftpb.Entry{{Term: one, Index: one, Data: make([]byte, bytes)}}})
	if o := l.d.outgoing(to); err == nil && o.sender.Admit(pulseGroup, int64(len(data))) {
		o.sender.Push(pace.Append{Group: pulseGroup}, rand.Uint64(), data)
	}
}

// abandonBacklogs keeps the groups of a node with narrow links from waiting for those.
func (l *pulseLoop) abandonBacklogs() {
	if l.d.Vitals()[0].State&pulse.NarrowLinks == 0 {
		return
	}
	for _, m := range l.d.order {
		if !m.halted {
			m.guard(m.g.AbandonLog)
			l.d.enqueue(m)
		}
	}
}

// Rates travel in the bits above the low byte of a pulse's state, and its high byte above those.
const (
	stateBits, rateBits = 8, 24
	highShift           = stateBits + 2*rateBits
	rateUnit            = 256 // bytes per second
	mostRate            = 1<<rateBits - 1
)

func encodeState(v pulse.Vitals) uint64 {
	encode := func(rate int64) uint64 { return uint64(min((rate+rateUnit-1)/rateUnit, mostRate)) }
	return uint64(uint8(v.State)) | encode(v.Rate)<<stateBits |
		encode(v.Full)<<(stateBits+rateBits) | uint64(v.State>>stateBits)<<highShift
}

func decodeState(n uint64) pulse.Vitals {
	state := pulse.State(uint8(n)) | pulse.State(n>>highShift)<<stateBits
	return pulse.Vitals{State: state, Rate: int64(n>>stateBits&mostRate) * rateUnit,
		Full: int64(n>>(stateBits+rateBits)&mostRate) * rateUnit}
}
