package inmem

import (
	"bytes"
	"os"
	"syscall"
	"time"
)

var (
	errReset   = os.NewSyscallError("read", syscall.ECONNRESET)
	errUnacked = os.NewSyscallError("read", syscall.ETIMEDOUT)
)

// mark says what a segment means besides its bytes.
type mark uint8

const (
	more  mark = iota
	fin        // the sender sends nothing more
	reset      // the sender no longer has this stream
)

// segment is the data of one write in flight.
type segment struct {
	data []byte
	mark mark
	due  time.Time
}

// pipe is one direction of a stream. The network's lock guards all of it.
type pipe struct {
	path     *path
	from, to *conn
	unsent   []segment // waiting for the path's line
	flight   []segment
	bytes    int // unsent or in flight
	unacked  int // bytes that arrived but could not be acknowledged
	ready    bytes.Buffer
	ended    bool // fin has arrived

	arrival *time.Timer // for the first segment that is not due yet
	giveUp  *time.Timer // runs while something due cannot arrive or be acknowledged
}

// room returns how many bytes may be written now.
func (p *pipe) room() int { return window - p.bytes - max(p.unacked, p.ready.Len()) }

// send sends data. It copies the bytes.
func (p *pipe) send(data []byte, m mark) {
	s := segment{data: append([]byte(nil), data...), mark: m}
	p.bytes += len(data)
	p.path.pipes[p] = struct{}{}
	if p.path.line.rate > 0 || len(p.unsent) > 0 {
		p.path.line.enqueue(p, s)
		return
	}
	p.launch(s, time.Now())
	p.advance()
}

// launch puts a segment in flight, whose last byte leaves the host at the given time.
func (p *pipe) launch(s segment, leaves time.Time) {
	s.due = leaves.Add(p.path.from.n.delay(p.path))
	if n := len(p.flight); n > 0 && p.flight[n-1].due.After(s.due) {
		s.due = p.flight[n-1].due // a stream stays in order
	}
	p.flight = append(p.flight, s)
}

// advance delivers what is due and sets a timer for the rest.
func (p *pipe) advance() {
	stopTimer(&p.arrival)
	stuck := p.deliver(time.Now())
	if p.unacked > 0 && !p.path.back.blocked() {
		p.unacked = 0
		p.from.writable.Broadcast()
	}
	switch {
	case !stuck && p.unacked == 0:
		stopTimer(&p.giveUp)
	case p.giveUp == nil:
		p.giveUp = p.after(unackedTime, func(t *time.Timer) {
			if p.giveUp == t {
				p.from.fail(errUnacked)
			}
		})
	}
	if len(p.unsent) == 0 && len(p.flight) == 0 && p.unacked == 0 {
		p.drop()
	}
}

// deliver delivers what can arrive now. stuck says that the next segment is due and cannot arrive.
func (p *pipe) deliver(now time.Time) (stuck bool) {
	for len(p.flight) > 0 {
		s := p.flight[0]
		if s.due.After(now) {
			p.arrival = p.after(s.due.Sub(now), func(*time.Timer) { p.advance() })
			return false
		}
		refused := p.to.gone && s.mark != reset
		if p.path.blocked() || refused && p.path.back.blocked() {
			return s.mark != reset // a reset never times out
		}
		if refused {
			p.drop()
			p.from.fail(errReset)
			return false
		}
		p.flight[0] = segment{}
		p.flight = p.flight[1:]
		p.bytes -= len(s.data)
		if p.path.back.blocked() {
			p.unacked += len(s.data)
		}
		p.arrive(s)
	}
	return false
}

func (p *pipe) arrive(s segment) {
	p.ready.Write(s.data)
	switch s.mark {
	case fin:
		p.ended = true
	case reset:
		p.to.fail(errReset)
	}
	p.to.readable.Broadcast()
}

// after calls f later, with the timer, under the lock.
func (p *pipe) after(d time.Duration, f func(*time.Timer)) *time.Timer {
	n := p.path.from.n
	var t *time.Timer
	t = time.AfterFunc(d, func() {
		n.mu.Lock() // the caller of after holds the lock, so t is set by now
		defer n.mu.Unlock()
		f(t)
	})
	return t
}

// drop discards all data in flight.
func (p *pipe) drop() {
	p.unsent = nil
	p.flight = nil
	p.bytes = 0
	p.unacked = 0
	stopTimer(&p.arrival)
	stopTimer(&p.giveUp)
	delete(p.path.pipes, p)
}

func stopTimer(t **time.Timer) {
	if *t != nil {
		(*t).Stop()
		*t = nil
	}
}
