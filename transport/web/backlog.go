package web

import (
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/memory"
	"github.com/ringfence/ringfence/transport/subscription"
)

// Limits of the messages that wait for sockets. A long queue does not show a slow reader, because
// all that an event sends comes at once, up to 64 MiB. A reader that stops is found by writeTime.
const (
	maxBehind  = 136 << 20 // bytes per socket: room for two such events
	maxWaiting = 256 << 20 // bytes for all sockets
)

// sizeOf returns the approximate memory size of a queued message. Without the overhead, millions of
// small messages would count as next to nothing.
func sizeOf(m *subscription.Action) int { return len(m.Data) + overhead }

const (
	overhead = 128 // counted for each queued message, besides its own bytes
	slotSize = 8   // of a message in each further queue
)

// outbox has the messages that wait for one socket. backlog.mu guards it.
type outbox struct {
	queue  []*subscription.Action
	frames [][]byte  // control frames and heartbeats, which overtake the queue
	behind int       // queued bytes
	moved  time.Time // when the first message of the queue became the first
	active bool      // a goroutine sends the queue, or will once the socket is served
	shut   bool      // no more messages are accepted
}

// backlog counts the messages that wait for all sockets of a port. A message to many sockets counts
// once.
type backlog struct {
	mu        sync.Mutex
	each, all int // limits in bytes: per socket and in total
	bytes     int
	slots     int                          // the length of all queues
	waiting   map[*socket]struct{}         // sockets with queued messages
	readers   map[*subscription.Action]int // number of queues that hold each message
}

func newBacklog() *backlog {
	return &backlog{each: maxBehind, all: int(memory.Pool(maxWaiting, maxBehind)),
		waiting: map[*socket]struct{}{},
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
	b.slots++
	if len(s.queue) == 0 {
		s.moved = time.Now()
	}
	s.queue = append(s.queue, m)
	s.behind += sizeOf(m)
	b.waiting[s] = struct{}{}
	if s.behind > b.each {
		b.clear(s)
		late = append(late, s)
	}
	for b.bytes+(b.slots-len(b.readers))*slotSize > b.all {
		slowest := b.slowest()
		b.clear(slowest)
		late = append(late, slowest)
	}
	start = !s.shut && !s.active
	s.active = s.active || start
	return start, late
}

// standTime is how long a socket may take for a message before it counts as standing.
const standTime = time.Second

// slowest returns the socket that is furthest behind. Those that stand come first, or they would
// push out a quick reader that has just been sent a burst.
func (b *backlog) slowest() (found *socket) {
	since, foundStands := time.Now().Add(-standTime), false
	for s := range b.waiting {
		stands := s.moved.Before(since)
		if found == nil || stands && !foundStands ||
			stands == foundStands && s.behind > found.behind {
			found, foundStands = s, stands
		}
	}
	return found
}

// maxFrames is how many frames may wait to overtake a socket's messages. Beyond it the oldest is
// dropped: RFC 6455 asks only for an answer to the newest ping.
const maxFrames = 32

// pushFrame queues a whole frame ahead of a socket's messages. If start is set, the caller must
// start the socket's writer.
func (b *backlog) pushFrame(s *socket, frame []byte) (start bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s.shut {
		return false
	}
	if s.frames = append(s.frames, frame); len(s.frames) > maxFrames {
		s.frames = s.frames[1:]
	}
	start, s.active = !s.active, true
	return start
}

// next returns what the writer sends next: the waiting frames as a message of the kind rawFrames,
// or else the first message in the queue. That message stays queued, and counts against the limits,
// until sent is called. If nothing waits, next marks the socket as inactive and returns nil.
func (b *backlog) next(s *socket) *subscription.Action {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case len(s.frames) > 0:
		m := &subscription.Action{Kind: rawFrames, Data: slices.Concat(s.frames...)}
		s.frames = nil
		return m
	case len(s.queue) == 0:
		s.active = false
		return nil
	}
	return s.queue[0]
}

// rawFrames is a kind of action that no object sends.
const rawFrames = 255

// sent removes the message that next returned.
func (b *backlog) sent(s *socket) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(s.queue) == 0 { // it was shut meanwhile
		return
	}
	b.drop(s, s.queue[0])
	s.queue[0], s.moved = nil, time.Now()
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

// isShut reports whether the socket accepts no more messages.
func (b *backlog) isShut(s *socket) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return s.shut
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
	s.queue, s.frames, s.shut = nil, nil, true
	delete(b.waiting, s)
}

func (b *backlog) drop(s *socket, m *subscription.Action) {
	s.behind -= sizeOf(m)
	b.slots--
	if b.readers[m]--; b.readers[m] == 0 {
		delete(b.readers, m)
		b.bytes -= sizeOf(m)
	}
}
