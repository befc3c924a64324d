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
	flying    []Delivery
	strays    []Envelope // may arrive at any time, again and again
	letters   []*letter
	receipts  map[string][]byte
	stuck     *letter // its method always fails
	mostSpans int
}

func newModel(seed uint64) *model {
	m := &model{Rand: rand.New(rand.NewPCG(seed, 48)), state: state{},
		receipts: map[string][]byte{}}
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
	m.token, m.batches, m.applied, m.flying = m.token+1, nil, 0, nil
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
		if m.state[string(w.Key)] = w.Value; w.Delete {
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

// retry lets all entries of the due index fall due.
func (m *model) retry() {
	for _, key := range slices.Sorted(maps.Keys(m.state)) {
		if at, class, k, part, ok := shard.ParseDueKey([]byte(key)); ok {
			ref, _ := RefOf(actor.ID{Class: class, Key: k}, part)
			m.office.Retry(ref, at)
		}
	}
}

func (m *model) dispatch() {
	for d, ok := m.office.Next(); ok; d, ok = m.office.Next() {
		_, held := m.state[string(HoldKey(d.From))]
		m.check(!held, "a message of %v leaves while it is held", d.From)
		if d.Record == nil {
			d.Record = m.state[string(d.Key())]
		}
		m.flying = append(m.flying, d)
	}
}

// land ends a delivery. Without faults, it arrives and is answered.
func (m *model) land(i int, faults bool) {
	d := m.flying[i]
	m.flying = slices.Delete(m.flying, i, i+1)
	e, err := d.Envelope(d.Record)
	if err == nil {
		e, err = DecodeEnvelope(e.Encode())
	}
	if m.check(err == nil, "%v", err); err != nil {
		return
	}
	m.strays = append(m.strays, e)
	if m.now++; (!faults || m.IntN(4) > 0) && m.receive(&e) && (!faults || m.IntN(4) > 0) {
		m.office.Done(&d)
	} else {
		m.office.Failed(&d, m.now, "lost", 0)
	}
}

func (m *model) receive(e *Envelope) (done bool) {
	l, key := m.letter(e.Tag), string(ReceiptsKey(e.To, e.Origin))
	receipts, err := DecodeReceipts(m.receipts[key])
	m.check(err == nil && l.stored, "message %s has left before it was stored (%v)", e.Tag, err)
	if receipts.Has(e.Seq) {
		m.check(l.ran || l.dropped, "message %s counts as done, and has not run", e.Tag)
		return true
	}
	if l == m.stuck {
		return false
	}
	m.check(!l.ran, "message %s runs twice", e.Tag)
	for _, before := range m.letters[:slices.Index(m.letters, l)] {
		m.check(before.pair != l.pair || !before.stored || before.ran || before.dropped,
			"message %s runs before an earlier one", e.Tag)
	}
	l.ran, receipts = true, receipts.With(e)
	m.receipts[key], m.mostSpans = receipts.Encode(), max(m.mostSpans, len(receipts))
	return true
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
		m.receive(&m.strays[m.IntN(len(m.strays))])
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
			switch m.save(); {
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
		len(o.failing), len(o.unsaved), o.changes.Len(), o.ready.Len(), o.flying, o.cached}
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
		if m.settle(); i%50 == 0 {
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
	if m.dispatch(); len(m.flying) != maxFlyingReceiver+1 {
		t.Errorf("%d deliveries are under way, want %d", len(m.flying), maxFlyingReceiver+1)
	}
	if wrong := m.finish(); wrong != "" {
		t.Error(wrong)
	}
}
