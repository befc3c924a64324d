package pace

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/turns"
)

const (
	// maxBacklog bounds the bytes that wait for one node. The last third is for groups of which
	// nothing waits yet.
	maxBacklog = 96 << 20
	// leastBacklog is that bound on the smallest node. The largest entry fits.
	leastBacklog = 24 << 20
	// passBytes of small appends may pass a full window between two turns of the lines.
	passBytes = 16 << 10
)

// Append describes a message with the entries of a group after index After, up to Last.
type Append struct {
	Group       ring.GroupID
	Term        uint64
	After, Last uint64
}

// Piece is a part of an encoded append.
type Piece struct {
	Group         ring.GroupID
	ID            uint64 // of the append
	Offset, Total uint64
	Data          []byte
}

// Sender paces the appends to one node. The zero value is ready.
type Sender struct {
	// Pool, if not nil, fits the backlog into the memory of the node.
	Pool func(usual, least int64) int64

	lines   map[ring.GroupID]*line
	order   turns.Order[ring.GroupID]
	backlog int64
	passed  int64 // see passBytes

	window              window
	sent, marked, acked int64 // positions in the bytes of all appends
	delivered           int64 // see Delivered
	pieced              int64 // the position after the last piece
	marks               []sentMark
	heard               time.Duration // when the wait for the next acknowledgement began
}

// line has the appends of one group and term that had to wait, until they are acknowledged.
type line struct {
	appends []queued
	next    int   // those before it are in flight
	offset  int   // of the next piece
	backlog int64 // bytes not sent yet
	broken  bool  // an append was refused, so the follower would reject the following ones
}

type queued struct {
	Append
	id   uint64
	data []byte
	end  int64 // the position after it, once it is sent
}

// Backlog returns how many bytes wait.
func (s *Sender) Backlog() int64 { return s.backlog }

// BacklogOf returns how many bytes of a group wait.
func (s *Sender) BacklogOf(g ring.GroupID) int64 {
	if l := s.lines[g]; l != nil {
		return l.backlog
	}
	return 0
}

// Delivered returns how many bytes were acknowledged, in all.
func (s *Sender) Delivered() int64 { return s.delivered }

// Holds reports whether appends of a group that had to wait are not acknowledged yet.
func (s *Sender) Holds(g ring.GroupID) bool { return s.lines[g] != nil }

// Demand returns how many more bytes it takes to keep the link busy. It may be negative.
func (s *Sender) Demand() int64 {
	return max(s.window.size()-s.flight(), 0) + s.window.size()/2 - s.backlog
}

// RoundTrip returns the round trip of the link without a queue, or 0 if that is not known.
func (s *Sender) RoundTrip() time.Duration { return s.window.base }

func (s *Sender) flight() int64 { return s.sent - s.acked }

// Trim returns how many of the first entries of a are on their way already. While Raft probes a
// follower, it repeats its append for each answer to a heartbeat, which may be faster than the link
// carries them. If a begins before its group's line, or has another term, Trim drops that line.
func (s *Sender) Trim(a Append) int {
	l := s.lines[a.Group]
	if l == nil {
		return 0
	}
	if first := l.appends[0]; a.Term != first.Term || a.After < first.After {
		s.Drop(a.Group)
		return 0
	}
	return int(min(max(l.appends[len(l.appends)-1].Last, a.After), a.Last) - a.After)
}

// Pass reports whether an append may leave now and whole. If so, it counts as sent.
func (s *Sender) Pass(g ring.GroupID, size int64) bool {
	switch {
	case s.BacklogOf(g) > 0:
		return false
	case s.backlog == 0 && s.flight()+size <= s.window.size() && size <= 2*s.window.piece():
		s.passed = 0
	case s.passed+size <= passBytes:
		s.passed += size
	default:
		return false
	}
	s.sent += size
	return true
}

// Admit reports whether an append may wait. After one refusal it refuses the group's appends until
// its line is sent. Then the follower rejects one append, and Raft continues from the gap.
func (s *Sender) Admit(g ring.GroupID, size int64) bool {
	room := int64(maxBacklog)
	if s.Pool != nil {
		room = s.Pool(maxBacklog, leastBacklog)
	}

	l := s.lines[g]
	if l == nil || l.backlog == 0 {
		return s.backlog+size <= room
	}
	l.broken = l.broken || s.backlog+size > room/3*2
	return !l.broken
}

// Push adds an admitted append to its line, and keeps data. The other node must never have got
// other data under this id, even from an earlier process: it could join pieces of both.
func (s *Sender) Push(a Append, id uint64, data []byte) {
	l := s.lines[a.Group]
	if l == nil {
		if s.lines == nil {
			s.lines = map[ring.GroupID]*line{}
		}
		l = new(line)
		s.lines[a.Group] = l
	}
	l.appends, l.broken = append(l.appends, queued{Append: a, id: id, data: data}), false
	l.backlog += int64(len(data))
	s.backlog += int64(len(data))
	s.order.Add(a.Group, int64(s.measurePiece(l)))
}

func (s *Sender) measurePiece(l *line) int {
	return min(len(l.appends[l.next].data)-l.offset, int(s.window.piece()))
}

// Next returns the piece to send now, if there is one.
func (s *Sender) Next() (Piece, bool) {
	if s.backlog == 0 || s.flight() >= s.window.limit() {
		return Piece{}, false
	}
	g, _ := s.order.Pop()
	l := s.lines[g]
	q, n := &l.appends[l.next], s.measurePiece(l)
	p := Piece{g, q.id, uint64(l.offset), uint64(len(q.data)), q.data[l.offset:][:n]}
	l.backlog -= int64(n)
	s.backlog -= int64(n)
	s.sent += int64(n)
	s.pieced, s.passed = s.sent, max(s.passed-int64(n), 0)
	if l.offset += n; l.offset == len(q.data) {
		q.data = nil
		q.end = s.sent
		l.offset = 0
		l.next = l.next + 1
	}
	if l.backlog > 0 {
		s.order.Add(g, int64(s.measurePiece(l)))
	}
	return p, true
}

// Drop forgets the line of a group.
func (s *Sender) Drop(g ring.GroupID) {
	s.backlog -= s.BacklogOf(g)
	s.order.Remove(g)
	delete(s.lines, g)
}

// Reset forgets all that waits or is in flight. Call it when the connection has ended.
func (s *Sender) Reset() {
	*s = Sender{Pool: s.Pool, sent: s.sent, marked: s.sent, acked: s.sent, delivered: s.delivered}
}

// forgetAcknowledged removes the appends that have arrived or are lost, so that Raft can send
// their entries again.
func (s *Sender) forgetAcknowledged() {
	for g, l := range s.lines {
		n := 0
		for n < l.next && l.appends[n].end <= s.acked {
			n++
		}
		l.appends, l.next = slices.Delete(l.appends, 0, n), l.next-n
		if len(l.appends) == 0 {
			delete(s.lines, g)
		}
	}
}
