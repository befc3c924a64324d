package frontend

import (
	"context"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/memory"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Bounds of the replies that wait for room: on one connection, and on all of a node.
const (
	lateMax     = 256 << 20
	lateMaxNode = 1 << 30
)

// catchUpTime is how long a peer may take to read what was sent to it.
const catchUpTime = 10 * time.Second

// lateReplies are replies for which a connection's send buffer has no room yet. If the peer reads
// nothing for 10 s, package tcp ends the connection, and they end with it.
type lateReplies struct {
	mu    sync.Mutex
	list  []lateReply // the first is being sent
	bytes int64
}

// lateReply is the reply to a call, or the response to a request.
type lateReply struct {
	id       uint64
	reply    transport.Reply
	response *transport.Response // nil for a call
}

func (r *lateReply) size() int64 {
	if r.response != nil {
		return int64(len(r.response.Body)) + 1024
	}
	return int64(len(r.reply.Result)) + 1024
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
	switch first, ok := s.keep(r); {
	case !ok:
		s.f.log.Warn("connection closed: the client does not read its replies",
			"from", s.c.RemoteAddr().String())
		s.c.Close()
	case first:
		s.f.background(s.sendLate)
	}
}

// keep adds a late reply. ok is false if there are too many.
func (s *session) keep(r lateReply) (first, ok bool) {
	s.late.mu.Lock()
	defer s.late.mu.Unlock()
	if s.late.bytes+r.size() > lateMax ||
		s.f.late.Load()+r.size() > memory.Pool(lateMaxNode, 4*transport.MaxCallBody) {
		return false, false
	}
	s.late.bytes += r.size()
	s.f.late.Add(r.size())
	s.late.list = append(s.late.list, r)
	return len(s.late.list) == 1, true
}

func replyHeader(id uint64) transport.Header {
	return transport.Header{Kind: transport.KindReply, ID: id}
}

// sendLate sends the late replies until none is left or the connection has ended.
func (s *session) sendLate() {
	for more := true; more; {
		s.late.mu.Lock()
		r := s.late.list[0]
		s.late.mu.Unlock()
		size := r.size()
		if err := r.send(s.c); err != nil && s.c.Err() == nil {
			s.f.log.Warn("connection closed: cannot send a reply", "to", s.c.RemoteAddr().String(),
				"error", err)
			s.c.Close()
		}
		s.late.mu.Lock()
		s.late.list[0] = lateReply{}
		s.late.list = s.late.list[1:]
		s.late.bytes -= size
		s.f.late.Add(-size)
		more = len(s.late.list) > 0
		s.late.mu.Unlock()
	}
}

// caughtUp implements peer. It pings the client. The client refuses all requests, but even a
// refusal shows that it has read everything before the ping.
func (s *session) caughtUp() bool {
	s.late.mu.Lock()
	late := len(s.late.list) > 0
	s.late.mu.Unlock()
	if late {
		return false
	}
	ctx, cancel := context.WithTimeout(s.f.ctx, catchUpTime)
	defer cancel()
	_, _ = s.c.Roundtrip(ctx, transport.Request{Name: "ping"})
	return ctx.Err() == nil && s.c.Err() == nil
}

// full implements peer.
func (s *session) full() {
	s.f.log.Warn("connection closed: too many of its streams have refused calls",
		"from", s.c.RemoteAddr().String())
	s.c.Close()
}
