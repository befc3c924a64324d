package frontend

import (
	"context"
	"encoding/binary"
	"math/bits"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/turns"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// A gateway's visitors share one connection, and so do the objects of another node. So a connection
// never ends because its replies pile up: all its calls would fail as "may have run". Back-pressure
// bounds the replies instead. The host starts no calls with large results while those wait, and
// for the other replies the connection stops reading. Only a peer that reads nothing is cut off,
// by package tcp.

// smallReply is the size of a result up to which the host does not pace it.
const smallReply = 4 << 10

// unpacedMax is how many bytes of small replies and responses may wait before reading pauses.
const unpacedMax = 8 << 20

// A result above maxWhole travels in parts of partSize. Small replies leave between those, whereas
// on a slow network they would miss their deadlines behind a whole one.
const (
	maxWhole = 2 << 20
	partSize = 256 << 10
)

// catchUpTime is how long a peer may take to read what was sent to it.
const catchUpTime = 10 * time.Second

// lateReplies are replies for which a connection's send buffer has no room yet.
type lateReplies struct {
	mu sync.Mutex
	// queue has a line for each power of two in size, so small replies pass large ones.
	queue   turns.Queue[int, lateFrame]
	sending bool
	unpaced int    // their bytes, including the reply that is being sent
	resume  func() // nil unless reading is paused
}

// lateReply is the reply to a call, or the response to a request.
type lateReply struct {
	id       uint64
	reply    transport.Reply
	response *transport.Response // nil for a call
	inParts  bool
}

func (r *lateReply) size() int {
	const overhead = 256
	if r.response != nil {
		return overhead + len(r.response.Body) + len(r.response.Error)
	}
	return overhead + len(r.reply.Result) + len(r.reply.Message)
}

// lateFrame is one frame of a late reply.
type lateFrame struct {
	*lateReply
	start  int // of its bytes in the result
	isLast bool
}

// split returns the frames of a reply.
func (r *lateReply) split() (frames []lateFrame) {
	start := 0
	for ; r.inParts && len(r.reply.Result)-start > partSize; start += partSize {
		frames = append(frames, lateFrame{r, start, false})
	}
	return append(frames, lateFrame{r, start, true})
}

// unpacedSize returns the size of a reply that the host does not hold back, or else 0.
func (r *lateReply) unpacedSize() int {
	if len(r.reply.Result) > smallReply {
		return 0
	}
	return r.size()
}

func (f lateFrame) send(c *tcp.Conn) error {
	ctx := context.Background()
	if f.response != nil {
		return sendResponse(c, f.id, f.response)
	}

	if !f.isLast {
		h := transport.Header{Kind: transport.KindReplyPart, ID: f.id}
		return c.SendSparing(ctx, h, func(b []byte) []byte {
			b = binary.LittleEndian.AppendUint32(b, uint32(len(f.reply.Result)))
			return append(b, f.reply.Result[f.start:][:partSize]...)
		})
	}

	last := f.reply
	last.Result = last.Result[f.start:]
	return c.Send(ctx, replyHeader(f.id), func(b []byte) []byte { return appendReply(b, &last) })
}

func appendReply(b []byte, p *transport.Reply) []byte {
	return transport.AppendReply(tcp.Grow(b, len(p.Result)), p)
}

func sendResponse(c *tcp.Conn, id uint64, r *transport.Response) error {
	h := transport.Header{Kind: transport.KindResponse, ID: id}
	encode := func(b []byte) []byte { return transport.AppendResponse(b, r) }
	err := c.Send(context.Background(), h, encode)
	if err != nil && c.Err() == nil { // it is too large, which concerns no other request
		r = &transport.Response{Error: err.Error(), Code: transport.CodeOther}
		err = c.Send(context.Background(), h, encode)
	}
	return err
}

// respond is reply for a request.
func (s *session) respond(id uint64, body []byte, err error) {
	resp := transport.Response{Body: body}
	if err != nil {
		resp = transport.Response{Error: transport.Clip(err.Error()), Code: transport.CodeOf(err)}
	}
	if !s.c.Respond(id, resp) && s.c.Err() == nil {
		s.sendLater(&lateReply{id: id, response: new(resp)})
	}
}

// reply sends a reply, now or when there is room. It does not block.
func (s *session) reply(id uint64, p *transport.Reply) {
	inParts := len(p.Result) > maxWhole && s.inParts.Load()
	isSent := !inParts &&
		s.c.TrySend(replyHeader(id), func(b []byte) []byte { return appendReply(b, p) })
	if !isSent && s.c.Err() == nil {
		s.sendLater(&lateReply{id: id, reply: *p, inParts: inParts})
	}
}

func (s *session) sendLater(r *lateReply) {
	s.f.cfg.Host.NoteUnsent(s.life, r.size())

	l := &s.late
	l.mu.Lock()
	frames := r.split()
	for _, f := range frames {
		l.queue.Push(bits.Len(uint(r.size())), f, int64(r.size()/len(frames)))
	}
	l.unpaced += r.unpacedSize()
	if l.unpaced > unpacedMax && l.resume == nil {
		l.resume = s.c.PauseReading()
	}
	isFirst := !l.sending
	l.sending = true
	l.mu.Unlock()

	if isFirst {
		s.f.background(s.sendLate)
	}
}

func replyHeader(id uint64) transport.Header {
	return transport.Header{Kind: transport.KindReply, ID: id}
}

// sendLate sends the late replies until none is left. After the connection's end it drops them.
func (s *session) sendLate() {
	for f, ok := s.late.next(); ok; f, ok = s.late.next() {
		if err := f.send(s.c); err != nil && s.c.Err() == nil {
			s.f.log.Warn("connection closed: cannot send a reply", "to", s.c.RemoteAddr().String(),
				"error", err)
			s.c.Close()
		}
		if f.isLast {
			s.late.noteSent(f.lateReply)
			s.f.cfg.Host.NoteUnsent(s.life, -f.size())
		}
	}
}

func (l *lateReplies) next() (f lateFrame, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, f, l.sending = l.queue.Pop()
	return f, l.sending
}

func (l *lateReplies) noteSent(r *lateReply) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unpaced -= r.unpacedSize()
	if l.unpaced <= unpacedMax && l.resume != nil {
		l.resume()
		l.resume = nil
	}
}

// caughtUp implements peer. It pings the client. The client refuses all requests, but even a
// refusal shows that it has read everything before the ping.
func (s *session) caughtUp() bool {
	s.late.mu.Lock()
	late := s.late.sending
	s.late.mu.Unlock()
	if late {
		return false
	}
	ctx, cancel := context.WithTimeout(s.f.ctx, catchUpTime)
	defer cancel()
	_, _ = s.c.Roundtrip(ctx, transport.Request{Name: "ping"})
	return ctx.Err() == nil && s.c.Err() == nil
}

// full implements peer. The client continues on a new connection, and closes this one when its
// calls are answered.
func (s *session) full(isOverdue bool) {
	if !isOverdue {
		s.c.Retire()
		return
	}
	s.f.log.Warn("connection closed: too many of its streams have refused calls",
		"from", s.c.RemoteAddr().String())
	s.c.Close()
}
