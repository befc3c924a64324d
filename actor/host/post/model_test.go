package post

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// state is a shard's applied state.
type state map[string][]byte

func (s state) Get(key []byte) ([]byte, bool, error) {
	v, ok := s[string(key)]
	return v, ok, nil
}

func (s state) Scan(start, end []byte, _ bool, fn func(key, value []byte) bool) error {
	for _, k := range slices.Sorted(maps.Keys(s)) {
		if k >= string(start) && k < string(end) && !fn([]byte(k), s[k]) {
			break
		}
	}
	return nil
}

// write applies a batch, and returns its size.
func (s state) write(ws []shard.Write) (size int) {
	for _, w := range ws {
		size += len(w.Key) + len(w.Value)
		s[string(w.Key)] = w.Value
		if w.Delete {
			delete(s, string(w.Key))
		}
	}
	return size
}

// letter is what the model knows of a message. Its tag is its place in model.letters.
type letter struct {
	pair
	ref                  Ref
	stored, dropped, ran bool
}

// model is one sending shard, its receivers, and a network that loses, delays and doubles.
type model struct {
	*rand.Rand
	wrong string

	state     state
	origin    Origin
	token     shard.Token
	office    *Office
	batches   [][]shard.Write // submitted and not applied
	applied   uint64
	now       int64
	flying    []flight
	strays    [][]Envelope // may arrive at any time, again and again
	letters   []*letter
	receipts  state
	spans     int     // see Book
	mostBytes int     // that one receipt has written
	stuck     *letter // its method always fails
	mostSpans int
}

type flight struct {
	Delivery
	envelopes []Envelope
}

func newModel(seed uint64) *model {
	m := &model{Rand: rand.New(rand.NewPCG(seed, 48)), state: state{},
		receipts: state{}, spans: 2}
	m.open()
	return m
}

func (m *model) check(ok bool, format string, args ...any) {
	if !ok && m.wrong == "" {
		m.wrong = fmt.Sprintf(format, args...)
	}
}

func object(class string, i int) actor.ID { return actor.ID{Class: class, Key: fmt.Sprint(i)} }

func (m *model) letter(tag string) *letter {
	i, _ := strconv.Atoi(tag)
	return m.letters[i]
}

// open begins the next token. The batches that are not applied are lost.
func (m *model) open() {
	var err error
	m.token = m.token + 1
	m.batches = nil
	m.applied = 0
	m.flying = nil
	m.office, err = Open(m.origin, m.token, m.state)
	m.check(err == nil, "cannot open the office: %v", err)
}

func (m *model) submit(ws []shard.Write) {
	m.office.Stamp(ws)
	m.batches = append(m.batches, ws)
	m.office.Submitted(ws, m.applied+uint64(len(m.batches)))
}

func (m *model) send(from, to actor.ID) *letter {
	msg := Message{Origin: m.office.Origin(), To: to, Method: "M", Tag: fmt.Sprint(len(m.letters))}
	l, ws := &letter{pair: pair{from, to}}, msg.Writes(from, 0)
	m.letters = append(m.letters, l)
	m.submit(ws)
	l.ref = Ref{from, m.office.last}
	return l
}

func (m *model) apply() {
	for _, w := range m.batches[0] {
		if msg, err := DecodeMessage(w.Value); err == nil && shard.IsMessage(w.Key) {
			m.letter(msg.Tag).stored = true
		}
		m.state[string(w.Key)] = w.Value
		if w.Delete {
			delete(m.state, string(w.Key))
		}
	}
	m.batches, m.applied = m.batches[1:], m.applied+1
	m.office.Applied(m.applied)
}

func (m *model) save() {
	if m.office.HasUnsaved() {
		m.submit(m.office.Unsaved())
		m.office.Saved()
	}
}

const hour = 3600_000

// retry lets the entries of the due index for the next hour fall due.
func (m *model) retry() {
	m.office.PullInRetries(m.now)
	for _, key := range slices.Sorted(maps.Keys(m.state)) {
		if at, class, k, part, ok := shard.ParseDueKey([]byte(key)); ok && at < m.now+hour {
			ref, _ := RefOf(actor.ID{Class: class, Key: k}, part)
			m.office.Retry(ref, at)
		}
	}
}

func (m *model) dispatch() {
	for d, ok := m.office.Next(); ok; d, ok = m.office.Next() {
		_, held := m.state[string(HoldKey(d.From))]
		m.check(!held, "a message of %v leaves while it is held", d.From)
		_, arg, err := d.Pack(m.state)
		envelopes, bad := Unpack(arg)
		m.check(err == nil && bad == nil, "%v, %v", err, bad)
		if m.wrong == "" {
			m.flying = append(m.flying, flight{d, envelopes})
		}
	}
}

// land ends a delivery. Without faults, it arrives, has time for all messages, and is answered.
func (m *model) land(i int, faults bool) {
	d := m.flying[i]
	m.flying = slices.Delete(m.flying, i, i+1)
	m.strays = append(m.strays, d.envelopes)
	m.now++
	now := m.now
	if faults && m.IntN(10) == 0 {
		now += 1000 * hour
	}
	if r := m.receiveBundle(d.envelopes, faults); r.Followers >= 0 && (!faults || m.IntN(4) > 0) {
		m.office.Settle(&d.Delivery, r, now, 0)
	} else {
		m.office.Failed(&d.Delivery, now, "lost", 0)
	}
}

// receiveBundle runs messages until one fails or the time is over. Followers is -1 if none is done.
func (m *model) receiveBundle(all []Envelope, faults bool) Report {
	r := Report{Followers: -1}
	for i := 0; i < len(all) && (!faults || m.IntN(8) > 0); i++ {
		if faults && m.IntN(8) == 0 || !m.receive(&all[i]) {
			r.Error = "failed"
			break
		}
		r.Followers++
		r.AddRun(0)
	}
	return r
}

func (m *model) receive(e *Envelope) (done bool) {
	l, book := m.letter(e.Tag), Book{m.receipts, ReceiptsKey(e.To, e.Origin), m.spans}
	done, err := book.Has(e.Seq)
	m.check(err == nil && l.stored, "message %s has left before it was stored (%v)", e.Tag, err)
	if done {
		m.check(l.ran || l.dropped, "message %s counts as done, and has not run", e.Tag)
		return true
	}
	if l == m.stuck {
		return false
	}
	m.check(!l.ran, "message %s runs twice", e.Tag)
	for _, before := range m.letters[:slices.Index(m.letters, l)] {
		m.check(before.pair != l.pair || !before.stored || before.ran ||
			before.dropped && !m.waits(before),
			"message %s runs before an earlier one", e.Tag)
	}
	ws, err := book.Add(e)
	m.check(err == nil, "cannot add the receipt: %v", err)
	l.ran, m.mostBytes = true, max(m.mostBytes, m.receipts.write(ws))
	receipts, _ := DecodeReceipts(m.receipts[string(book.Key)])
	m.mostSpans = max(m.mostSpans, len(receipts))
	return true
}

// waits reports whether l is stored. After a restore, another letter may have its number.
func (m *model) waits(l *letter) bool {
	msg, err := DecodeMessage(m.state[string(l.ref.Key())])
	return err == nil && m.letter(msg.Tag) == l
}

func (m *model) step() {
	from := object("S", m.IntN(3))
	switch p := m.IntN(100); {
	case p < 15:
		m.send(from, object("R", m.IntN(2)))
	case p < 40 && len(m.batches) > 0:
		m.apply()
	case p < 65 && len(m.flying) > 0:
		m.land(m.IntN(len(m.flying)), true)
	case p < 75 && len(m.strays) > 0:
		m.receiveBundle(m.strays[m.IntN(len(m.strays))], true)
	case p < 85:
		m.save()
	case p < 91:
		m.retry()
	case p < 94:
		m.submit([]shard.Write{{Key: HoldKey(from), Delete: m.IntN(4) > 0}})
	case p < 96 && len(m.letters) > 0:
		if l := m.letters[m.IntN(len(m.letters))]; l.stored && !l.ran && !l.dropped {
			l.dropped = true
			m.submit(m.office.Removal(l.ref))
		}
	case p < 97:
		m.office.Pause(m.IntN(3) == 0)
	case p < 99:
		m.open()
	default: // a restore: the new log gives out the same tokens again
		m.origin.Shard++
		m.token = 0
		m.open()
	}
	m.dispatch()
}

// settle goes on without faults until only the stuck message can be left.
func (m *model) settle() {
	for range 3 {
		for m.dispatch(); len(m.flying)+len(m.batches) > 0 || m.office.HasUnsaved(); m.dispatch() {
			m.save()
			switch {
			case m.wrong != "":
				return
			case len(m.batches) > 0:
				m.apply()
			case len(m.flying) > 0:
				m.land(0, false)
			}
		}
		m.retry()
	}
}

// finish checks that all messages run, and that nothing is left of them.
func (m *model) finish() string {
	m.office.Pause(false)
	for i := range 3 {
		m.submit([]shard.Write{{Key: HoldKey(object("S", i)), Delete: true}})
	}
	m.settle()
	for i, l := range m.letters {
		m.check(l.ran || l.dropped || !l.stored, "message %d is lost", i)
	}
	o := m.office
	left := []int{len(m.state), o.Len(), len(o.senders), len(o.lines), len(o.receivers),
		len(o.failing), len(o.unsaved), o.changes.Len(), o.traffic.order.Len(), o.flying, o.cached}
	m.check(slices.Max(left) == 0 && slices.Min(left) == 0, "something is left: %v", left)
	return m.wrong
}

// history returns what goes wrong in the run of a seed, or "".
func history(seed uint64) string {
	m := newModel(seed)
	for i := 0; i < 400 && m.wrong == ""; i++ {
		m.step()
	}
	return m.finish()
}

func TestOfficeAndReceiptsAgainstAModel(t *testing.T) {
	for seed := range uint64(60) {
		if wrong := history(seed); wrong != "" {
			t.Fatalf("seed %d: %s", seed, wrong)
		}
	}
}

func TestReceiptsStayFewWhileAMessageIsStuck(t *testing.T) {
	m, to := newModel(1), object("R", 0)
	m.send(object("S", 1), to)
	m.stuck = m.send(object("S", 0), to)
	for i := range 300 {
		m.send(object("S", 1+i%2), to)
		m.send(object("S", 1), object("R", 1))
		m.settle()
		if i%50 == 0 {
			m.open()
		}
	}
	if failing := m.office.Failing(); m.mostSpans != 2 || len(failing) != 1 {
		t.Errorf("%d spans, and the failures %+v; want 2 and one", m.mostSpans, failing)
	}
	m.stuck = nil
	if wrong := m.finish(); wrong != "" {
		t.Fatal(wrong)
	}
	if r, _ := DecodeReceipts(m.receipts[string(ReceiptsKey(to, m.origin))]); len(r) != 1 {
		t.Errorf("the receipts are %v in the end, want one span", r)
	}
}

func TestSilentReceiverLeavesRoomForOthers(t *testing.T) {
	m := newModel(1)
	for i := range 2 * maxFlying {
		m.send(object("S", i), object("R", 0))
	}
	m.send(object("S", 0), object("R", 1))
	for len(m.batches) > 0 {
		m.apply()
	}
	m.dispatch()
	if len(m.flying) != maxFlyingReceiver+1 {
		t.Errorf("%d deliveries are under way, want %d", len(m.flying), maxFlyingReceiver+1)
	}
	if wrong := m.finish(); wrong != "" {
		t.Error(wrong)
	}
}
