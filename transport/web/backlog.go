package web

import (
	"sync"

	"github.com/ringfence/ringfence/transport/subscription"
)

// Limits of the messages that wait for slow readers.
const (
	maxBehind  = 4 << 20   // bytes per socket
	maxWaiting = 256 << 20 // bytes for all sockets
)

// sizeOf returns the approximate memory size of a queued message. Without the overhead, millions of
// small messages would count as next to nothing.
func sizeOf(m *subscription.Action) int { return len(m.Data) + overhead }

const overhead = 128

// outbox has the messages that wait for one socket. backlog.mu guards it.
type outbox struct {
	queue  []*subscription.Action
	behind int  // queued bytes
	active bool // a goroutine sends the queue, or will once the socket is served
	shut   bool // no more messages are accepted
}

// backlog counts the messages that wait for all sockets of a port. A message to many sockets counts
// once.
type backlog struct {
	mu        sync.Mutex
	each, all int // limits in bytes: per socket and in total
	bytes     int
	waiting   map[*socket]struct{}         // sockets with queued messages
	readers   map[*subscription.Action]int // number of queues that hold each message
}

func newBacklog() *backlog {
	return &backlog{each: maxBehind, all: maxWaiting, waiting: map[*socket]struct{}{},
		readers: map[*subscription.Action]int{}}
}

// push queues a message for a socket. If start is set, the caller must start the socket's writer.
// The sockets in late are too far behind: they get nothing more, and the caller must close them.
func (b *backlog) push(s *socket, m *subscription.Action) (start bool, late []*socket) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s.shut {
		return false, nil
	}
	if b.readers[m] == 0 {
		b.bytes += sizeOf(m)
	}
	b.readers[m]++
	s.queue = append(s.queue, m)
	s.behind += sizeOf(m)
	b.waiting[s] = struct{}{}
	if s.behind > b.each {
		b.clear(s)
		late = append(late, s)
	}
	for b.bytes > b.all {
		slowest := b.slowest()
		b.clear(slowest)
		late = append(late, slowest)
	}
	start = !s.shut && !s.active
	s.active = s.active || start
	return start, late
}

func (b *backlog) slowest() (found *socket) {
	for s := range b.waiting {
		if found == nil || s.behind > found.behind {
			found = s
		}
	}
	return found
}

// next returns the first message in a socket's queue. The message stays queued, and counts against
// the limits, until sent is called. If the queue is empty, next marks the socket as inactive and
// returns nil.
func (b *backlog) next(s *socket) *subscription.Action {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(s.queue) == 0 {
		s.active = false
		return nil
	}
	return s.queue[0]
}

// sent removes the message that next returned.
func (b *backlog) sent(s *socket) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(s.queue) == 0 { // it was shut meanwhile
		return
	}
	b.drop(s, s.queue[0])
	s.queue[0] = nil
	if s.queue = s.queue[1:]; len(s.queue) == 0 {
		s.queue = nil // an idle socket keeps no array
		delete(b.waiting, s)
	}
}

// isActive reports whether messages are being sent to the socket.
func (b *backlog) isActive(s *socket) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return s.active
}

// shut drops the messages that wait for a socket, and accepts no more.
func (b *backlog) shut(s *socket) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.clear(s)
}

func (b *backlog) clear(s *socket) {
	for _, m := range s.queue {
		b.drop(s, m)
	}
	s.queue, s.shut = nil, true
	delete(b.waiting, s)
}

func (b *backlog) drop(s *socket, m *subscription.Action) {
	s.behind -= sizeOf(m)
	if b.readers[m]--; b.readers[m] == 0 {
		delete(b.readers, m)
		b.bytes -= sizeOf(m)
	}
}
