package subscription

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/transport"
)

// world is one object with its owners, and one gateway with its sockets. Every socket is sent the
// numbers 1, 2, 3, …
type world struct {
	t      *testing.T
	rng    *rand.Rand
	log    []logLine // formatted only if the test fails
	gw     *Gateway
	owner  *Owner
	old    *Owner   // the last owner whose process lives, if it has ended its tenure
	record []Listed // in the shard's log
	line   *line    // the gateway's newest connection
	random uint64

	sent map[string]uint64 // by socket: the newest number that the object has sent
	got  map[string]uint64 // by socket: the newest number that has arrived
	told map[string]bool   // sockets of which the object knows that they are closed
	late []uint64          // accepted sockets whose replies are on their way
}

// line is a connection: what one side has sent and the other has not read.
type line struct {
	owner *Owner
	up    []*Subscribe
	down  []Frame
}

type logLine struct {
	format string
	args   []any
}

func (w *world) logf(format string, args ...any) { w.log = append(w.log, logLine{format, args}) }

func (w *world) fail(format string, args ...any) {
	for _, l := range w.log[max(0, len(w.log)-60):] {
		w.t.Logf(l.format, l.args...)
	}
	w.t.Fatalf(format, args...)
}

func (w *world) id(n uint64) string { return SocketID(w.gw.Number(), n) }

// connect opens a connection to the owner, or to the last one if that may still have parts.
func (w *world) connect(to *Owner) {
	w.gw.Broken()
	w.line = &line{owner: to}
	w.line.up = append(w.line.up, w.gw.Subscribe())
	w.logf("subscribe %+v at the last owner: %v", *w.line.up[0], to == w.old)
}

func (w *world) send(frames []Frame) {
	for _, f := range frames {
		if l, _ := f.Line.(*line); l != nil {
			l.down = append(l.down, f)
		}
	}
}

// step lets one message arrive.
func (w *world) step() {
	l := w.line
	if l == nil {
		w.connect(w.owner)
		return
	}
	if len(l.up) > 0 {
		m := l.up[0]
		l.up = l.up[1:]
		if l.owner == w.old && !l.owner.Repeats(w.gw.Number(), m) {
			w.connect(w.owner)
			return
		}
		w.send(l.owner.Subscribe(w.gw.Number(), m, l))
		return
	}
	if len(l.down) == 0 {
		return
	}
	f := l.down[0]
	l.down = l.down[1:]
	if f.To != w.gw.Number() {
		return
	}
	if f.End != nil {
		w.logf("end %+v", *f.End)
		w.random++
		before := w.gw.Number()
		for _, n := range w.gw.End(f.End, w.random) {
			if id := SocketID(before, n); !w.told[id] {
				w.fail("the gateway closes %s, and the object does not know", id)
			}
		}
		w.connect(w.owner)
		return
	}
	was := w.gw.seen
	do, ok := w.gw.Part(f.Part)
	w.logf("part %d, lost %v: %d deliveries", f.Part.Number, f.Part.Lost, len(do))
	if !ok {
		w.fail("a part is missing after %d", was)
	}
	for _, d := range do {
		w.arrive(d)
	}
	if w.rng.IntN(3) == 0 {
		l.owner.Seen(w.gw.Number(), w.gw.Confirm())
	}
}

func (w *world) arrive(d Delivery) {
	id, n := w.id(d.Socket), binary.BigEndian.Uint64(d.Data)
	if n != w.got[id]+1 && !(w.gw.MustResume(d.Socket) && n > w.got[id]) {
		w.fail("socket %s got %d after %d", id, n, w.got[id])
	}
	w.got[id] = n
}

// open opens a socket. Its Accept sends the first number.
func (w *world) open() {
	if !w.gw.On() || w.line.owner != w.owner {
		return
	}
	n := w.gw.Add()
	if w.owner.Open(w.gw.Number(), n) != OpenOK {
		w.fail("the owner refuses a socket of a subscription that is on")
	}
	if record, changed := w.owner.Stored(w.gw.Number(), true); changed {
		w.record = record
		w.owner.Store(w.gw.Number(), true)
	}
	w.say(n)
	accepted, _ := w.owner.Accepted(w.gw.Number(), n)
	w.send(w.owner.Emit(w.gw.Number(), []Action{accepted}))
	w.logf("socket %d is open", n)
	w.late = append(w.late, n)
	if w.rng.IntN(2) == 0 {
		w.replies()
	}
}

func (w *world) replies() {
	for _, n := range w.late {
		for _, d := range w.gw.Opened(n, new(Changed)) {
			w.arrive(d)
		}
	}
	w.late = nil
}

// say sends the next number to a socket.
func (w *world) say(n uint64) {
	id := w.id(n)
	w.sent[id]++
	data := binary.BigEndian.AppendUint64(nil, w.sent[id])
	w.send(w.owner.Emit(w.gw.Number(), []Action{
		{Kind: transport.SocketBinary, Sockets: []uint64{n}, Data: data}}))
}

func (w *world) sayAll() {
	w.owner.Each("", func(number uint64, s *State) {
		if number == w.gw.Number() {
			w.say(s.Socket)
		}
	})
}

// resume is what the gateway does before other events of its sockets.
func (w *world) resume() {
	if !w.gw.On() || w.line.owner != w.owner {
		return
	}
	for _, k := range slices.Clone(w.gw.sockets) {
		// What is on its way was sent after the loss. So the socket is in step with the next one.
		if w.gw.MustResume(k.Socket) && len(w.line.down) == 0 {
			w.gw.Resumed(k.Socket, new(Changed))
			w.got[w.id(k.Socket)] = w.sent[w.id(k.Socket)]
		}
	}
}

func (w *world) move() {
	w.logf("the shard moves")
	w.old = w.owner
	w.send(w.owner.End(true, 0))
	w.owner = NewOwner(w.record)
}

func (w *world) crash() {
	w.replies()
	w.logf("the owner dies")
	w.owner, w.old = NewOwner(w.record), nil
	w.gw.Broken()
	w.line = nil
}

func (w *world) silent() {
	w.replies()
	w.logf("the gateway is silent")
	for _, c := range w.owner.Silent(1) {
		w.told[SocketID(c.Subscription, c.Socket)] = true
		w.owner.Close(c.Subscription, c.Socket)
		if record, changed := w.owner.Stored(c.Subscription, false); changed {
			w.record = record
			w.owner.Store(c.Subscription, false)
		}
	}
	w.gw.Broken()
	w.line = nil
}

func TestRandomFaults(t *testing.T) {
	for seed := range uint64(200) {
		w := &world{t: t, rng: rand.New(rand.NewPCG(seed, 1)), random: 100,
			sent: map[string]uint64{},
			got:  map[string]uint64{}, told: map[string]bool{}}
		w.gw, w.owner = NewGateway("Room", "lobby", 1, 100), NewOwner(nil)
		crashes := seed%3 > 0
		for range 400 {
			switch n := w.rng.IntN(100); {
			case n < 50:
				w.step()
			case n < 70:
				w.sayAll()
			case n < 80:
				w.open()
			case n < 85:
				w.replies()
			case n < 90:
				w.resume()
			case n < 94: // the connection breaks; the gateway goes to the same process, if it lives
				// Without crashes, only while it is subscribed: an unanswered Subscribe leaves a
				// doubt.
				if w.line != nil && (crashes || w.gw.On()) {
					w.connect(w.line.owner)
				}
			case n < 97:
				if w.line != nil && w.line.owner == w.owner && w.gw.On() {
					w.move()
				}
			case n < 98 && crashes:
				w.crash()
			case n < 99 && seed%3 > 1:
				w.silent()
			}
			if !crashes && slices.ContainsFunc(w.gw.sockets, func(k *held) bool {
				return k.resume
			}) {
				w.fail("seed %d: a socket is resumed after planned changes alone", seed)
			}
		}
		for w.line == nil || !w.gw.On() || len(w.line.up)+len(w.line.down) > 0 { // no more faults
			w.step()
		}
		w.replies()
		w.resume()
		for _, k := range w.gw.sockets {
			if id := w.id(k.Socket); w.got[id] != w.sent[id] {
				w.fail("seed %d: socket %s has %d of %d", seed, id, w.got[id], w.sent[id])
			}
		}
		if !w.gw.On() {
			w.fail("seed %d: not subscribed in the end", seed)
		}
	}
}
