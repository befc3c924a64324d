package frontend

import (
	"context"
	"math/bits"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/turns"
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

// catchUpTime is how long a peer may take to read what was sent to it.
const catchUpTime = 10 * time.Second

// lateReplies are replies for which a connection's send buffer has no room yet.
type lateReplies struct {
	mu sync.Mutex
	// queue has a line for each power of two in size, so small replies pass large ones.
	queue   turns.Queue[int, lateReply]
	sending bool
	unpaced int    // their bytes, including the reply that is being sent
	resume  func() // nil unless reading is paused
}

// lateReply is the reply to a call, or the response to a request.
type lateReply struct {
	id       uint64
	reply    transport.Reply
	response *transport.Response // nil for a call
}

func (r *lateReply) size() int {
	const overhead = 256
	if r.response != nil {
		return overhead + len(r.response.Body) + len(r.response.Error)
	}
	return overhead + len(r.reply.Result) + len(r.reply.Message)
}

// unpacedSize returns the size of a reply that the host does not hold back, or else 0.
func (r *lateReply) unpacedSize() int {
	if len(r.reply.Result) > smallReply {
		return 0
	}
	return r.size()
}

func (r *lateReply) send(c *tcp.Conn) error {
	if r.response == nil {
		return c.Send(context.Background(), replyHeader(r.id),
			func(b []byte) []byte { return transport.AppendReply(b, &r.reply) })
	}

	h := transport.Header{Kind: transport.KindResponse, ID: r.id}
	encode := func(b []byte) []byte { return transport.AppendResponse(b, r.response) }
	err := c.Send(context.Background(), h, encode)
	if err != nil && c.Err() == nil { // it is too large, which concerns no other request
		r.response = &transport.Response{Error: err.Error(), Code: transport.CodeOther}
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
		s.sendLater(lateReply{id: id, response: new(resp)})
	}
}

// reply sends a reply, now or when there is room. It does not block.
func (s *session) reply(id uint64, p *transport.Reply) {
	if s.c.TrySend(replyHeader(id), func(b []byte) []byte { return transport.AppendReply(b, p) }) ||
		s.c.Err() != nil {
		return
	}
	s.sendLater(lateReply{id: id, reply: *p})
}

func (s *session) sendLater(r lateReply) {
	s.f.cfg.Host.NoteUnsent(s.life, r.size())

	l := &s.late
	l.mu.Lock()
	l.queue.Push(bits.Len(uint(r.size())), r, int64(r.size()))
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
	for r, ok := s.late.next(); ok; r, ok = s.late.next() {
		sent := r // send may change it
		if err := sent.send(s.c); err != nil && s.c.Err() == nil {
			s.f.log.Warn("connection closed: cannot send a reply", "to", s.c.RemoteAddr().String(),
				"error", err)
			s.c.Close()
		}
		s.late.noteSent(&r)
		s.f.cfg.Host.NoteUnsent(s.life, -r.size())
	}
}

func (l *lateReplies) next() (r lateReply, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, r, l.sending = l.queue.Pop()
	return r, l.sending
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
