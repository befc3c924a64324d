package gateway

import (
	"time"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// ownerlessTime is how long a gateway sends automatic responses while it finds no owner. It covers
// a failover. Without a limit, the clients of a gateway that is cut off would never try another.
const ownerlessTime = 10 * time.Second

var _ handshake.Answerer = (*Socket)(nil)

// Answer implements handshake.Answerer.
func (s *Socket) Answer(text []byte) bool {
	if !s.wide {
		return false
	}

	o := s.object
	o.mu.Lock()
	defer o.mu.Unlock()
	if s.ended || o.over || !o.sub.On() && time.Since(o.sought) > ownerlessTime {
		return false
	}
	response := o.sub.Answer(s.number, text, time.Now().UnixMilli())
	if response == nil {
		return false
	}

	o.report() // first, because the client may ask the object as soon as it has the response
	s.deliver(response)
	s.requestCheck()
	if s.resumes.Load() == 0 { // one may have failed, and the socket may send nothing else
		s.handleLoss()
	}
	return true
}

// report tells the owner the times of automatic responses. The caller holds the lock.
func (o *object) report() {
	if o.line == nil {
		return
	}

	done := o.sub.Report(time.Now().UnixMilli(), o.trySend)
	if done || o.reporting {
		return
	}

	o.reporting = true
	time.AfterFunc(confirmTime, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.reporting = false
		o.report()
	})
}

// trySend sends m, unless the line's buffer is full. The caller holds the lock.
func (o *object) trySend(m *subscription.Seen) bool {
	return o.line.conn.TrySend(transport.Header{Kind: transport.KindSeen, ID: o.sub.Number()},
		func(b []byte) []byte { return transport.AppendSeen(b, m) })
}

func (s *Socket) answered() int64 {
	s.object.mu.Lock()
	defer s.object.mu.Unlock()
	return s.object.sub.Answered(s.number)
}
