package pace

import (
	"testing"
	"time"
)

const (
	ms   = time.Millisecond
	mbit = 1e6 / 8
)

var mebibyte = make([]byte, 1<<20)

// path is a bottleneck with an endless queue. Its senders always have more to send.
type path struct {
	rate    float64       // bytes a second
	trip    time.Duration // without a queue
	wake    time.Duration // the senders run only this often
	senders []*flow

	now, free time.Duration
}

type flow struct {
	Sender
	acks []sentMark
}

// run returns the share of the rate that was used, and the longest wait in the queue.
func (p *path) run(d time.Duration) (used float64, wait time.Duration) {
	for end := p.now + d; p.now < end; p.now += max(p.wake, ms/4) {
		for _, f := range p.senders {
			position := int64(0)
			for ; len(f.acks) > 0 && f.acks[0].at <= p.now; f.acks = f.acks[1:] {
				position = f.acks[0].Position
			}
			f.Acknowledge(p.now, position)
			for f.Backlog() < 2*maxWindow {
				f.Push(Append{}, 0, mebibyte)
			}
			for more := true; more; {
				var piece Piece
				piece, more = f.Next()
				takes := time.Duration(float64(len(piece.Data)) / p.rate * 1e9)
				p.free, used = max(p.free, p.now)+takes, used+float64(takes)/float64(d)
				if f.NeedsMark(!more) {
					f.acks = append(f.acks, sentMark{Mark: f.Mark(p.now), at: p.free + p.trip})
				}
			}
		}
		wait = max(wait, p.free-p.now)
	}
	return used, wait
}

func TestWindowFillsTheLinkAndKeepsItsQueueShort(t *testing.T) {
	for name, c := range map[string]struct {
		path   path
		change func(*path)
		used   float64
		wait   time.Duration
	}{
		"10 Mbit":  {path{rate: 10 * mbit, trip: ms}, nil, 0.95, 80 * ms},
		"100 Mbit": {path{rate: 100 * mbit, trip: ms}, nil, 0.95, 15 * ms},
		"1 Gbit":   {path{rate: 1000 * mbit, trip: ms}, nil, 0.95, 10 * ms},
		"far":      {path{rate: 100 * mbit, trip: 80 * ms}, nil, 0.85, 80 * ms},
		"short of CPU": {path{rate: 1000 * mbit}, func(p *path) { p.wake = 20 * ms },
			0.9, 30 * ms},
		"paused":        {path{rate: 100 * mbit}, func(p *path) { p.now += 1e9 }, 0.95, 15 * ms},
		"becomes slow":  {path{rate: 1000 * mbit}, func(p *path) { p.rate /= 50 }, 0.95, 80 * ms},
		"becomes quick": {path{rate: 10 * mbit}, func(p *path) { p.rate *= 50 }, 0.95, 10 * ms},
		"becomes long": {path{rate: 100 * mbit}, func(p *path) { p.trip = 50 * ms },
			0.85, 50 * ms},
		"shared": {path{rate: 100 * mbit, trip: ms}, func(p *path) {
			p.senders = append(p.senders, new(flow), new(flow), new(flow))
		}, 0.95, 40 * ms},
	} {
		p := &c.path
		p.senders = []*flow{{}}
		p.run(time.Second)
		if c.change != nil {
			c.change(p)
		}
		p.run(8 * time.Second)
		used, wait := p.run(12 * time.Second)
		t.Logf("%s: %.2f of the rate, waits %v", name, used, wait)
		if used < c.used || wait > c.wait {
			t.Errorf("%s: want at least %.2f, and at most %v", name, c.used, c.wait)
		}
		for _, f := range p.senders {
			if f.sent < p.senders[0].sent/3 || f.sent > p.senders[0].sent*3 {
				t.Errorf("%s: senders got %d and %d bytes", name, p.senders[0].sent, f.sent)
			}
		}
	}
}
