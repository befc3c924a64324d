package web

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/transport/subscription"
)

// TestBacklog: a waiting message is counted once however many read it, and the slowest readers go
// first.
func TestBacklog(t *testing.T) {
	b := newBacklog()
	b.each, b.all = 10+2*overhead, 15+3*overhead
	slow, quick, other := &socket{}, &socket{}, &socket{}
	text := func(n int) *subscription.Action { return &subscription.Action{Data: make([]byte, n)} }
	push := func(s *socket, m *subscription.Action, start bool, late ...*socket) {
		t.Helper()
		if got, gone := b.push(s, m); got != start || !slices.Equal(gone, late) {
			t.Errorf("start %v, late %v", got, gone)
		}
	}
	shared := text(6)
	push(slow, shared, true)
	push(quick, shared, true)
	if b.bytes != 6+overhead {
		t.Errorf("a message to two sockets counts %d bytes", b.bytes)
	}
	if b.next(quick) != shared {
		t.Error("the message is not there")
	}
	b.sent(quick)
	if b.next(quick) != nil || b.isActive(quick) || b.bytes != 6+overhead {
		t.Errorf("after one was sent it: %d bytes", b.bytes)
	}
	push(slow, text(4), false)
	push(quick, text(4), true)
	push(other, text(2), true, slow) // 16 in all
	if b.bytes != 6+2*overhead {
		t.Errorf("without the slowest: %d bytes", b.bytes)
	}
	push(slow, text(1), false)
	push(quick, text(7), false, quick) // 11 for one
	b.sent(quick)                      // its writer learns of it later
	b.shut(other)
	if b.bytes != 0 || len(b.waiting) != 0 {
		t.Errorf("in the end %d bytes wait for %d", b.bytes, len(b.waiting))
	}
}

// When memory is short, a socket that stands goes before one that has just been sent more.
func TestStandingSocketGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBacklog()
		b.all = 1000
		stands, quick := &socket{}, &socket{}
		b.push(stands, &subscription.Action{Data: make([]byte, 100)})
		time.Sleep(2 * time.Second)
		_, late := b.push(quick, &subscription.Action{Data: make([]byte, 800)})
		if !slices.Equal(late, []*socket{stands}) {
			t.Error("the quick reader is closed")
		}
	})
}

// A message to many sockets takes a place in each queue, and these places count.
func TestPlacesInQueuesCount(t *testing.T) {
	b := newBacklog()
	b.all = 1000
	m, closed := new(subscription.Action), 0
	for range 1000 {
		_, late := b.push(&socket{}, m)
		closed += len(late)
	}
	if closed == 0 {
		t.Error("1000 places take no memory")
	}
}
