package post

import (
	"slices"
	"testing"
)

func (m *model) applyAll() {
	for len(m.batches) > 0 {
		m.apply()
	}
}

func TestBundlesAreBounded(t *testing.T) {
	for _, c := range []struct{ sent, size, most int }{{1100, 0, maxBundle}, {20, MaxArg, 3}} {
		m := newModel(1)
		for range c.sent {
			msg := Message{To: object("R", 0), Method: "M", Arg: make([]byte, c.size)}
			ws := msg.Writes(object("S", 0), 0)
			m.submit(ws)
			m.state.write(ws)
		}
		m.office.Applied(uint64(c.sent))
		var got []int
		for range 2 { // the receiver has time for one message
			m.dispatch()
			d := m.flying[len(m.flying)-1]
			got = append(got, len(d.envelopes))
			m.office.Done(&d.Delivery)
		}
		if want := []int{c.most, 2}; !slices.Equal(got, want) {
			t.Errorf("arguments of %d bytes: bundles of %v, want %v", c.size, got, want)
		}
	}
}

func TestReceiptCostsLittleBesideABacklog(t *testing.T) {
	m, to := newModel(1), object("R", 0)
	m.spans, m.stuck = MaxSpans, m.send(object("S", 0), to)
	for i := range 300 {
		m.send(object("S", 0), to)
		m.send(object("S", 1+i%50), to)
		m.applyAll()
		for m.dispatch(); len(m.flying) > 0; m.dispatch() {
			m.land(0, false)
		}
	}
	for _, late := range m.strays {
		m.receiveBundle(late, false)
	}
	m.stuck = nil
	if wrong := m.finish(); wrong != "" {
		t.Fatal(wrong)
	}
	r, err := DecodeReceipts(m.receipts[string(ReceiptsKey(to, m.origin))])
	if m.mostBytes > 1000 || len(m.receipts) != 1 || len(r) != 1 {
		t.Errorf("a receipt wrote %d bytes; %d records are left, with %v (%v)", m.mostBytes,
			len(m.receipts), r, err)
	}
}

// One large record is stored, and then the backlog is dropped.
func TestManyReceiptsSplitAndMergeInSmallBatches(t *testing.T) {
	s, n := state{}, uint64(0)
	add := func(spans int, after uint64) {
		n += 2
		ws, err := Book{s, []byte("k"), spans}.Add(&Envelope{After: Seq{1, after}, Seq: Seq{1, n}})
		s.write(ws)
		if err != nil || len(ws) > 2*maxPages+2 {
			t.Fatalf("%d writes, %v", len(ws), err)
		}
	}
	for _, spans := range []int{1000, 4} {
		for range 200 {
			add(spans, n+1)
		}
		if _, err := DecodeReceipts(s["k"]); (err == nil) != (spans > 4) {
			t.Fatalf("with Spans %d, reading one record: %v", spans, err)
		}
	}
	for i := range n {
		if has, err := (Book{s, []byte("k"), 4}).Has(Seq{1, i + 1}); has != (i%2 == 1) {
			t.Fatalf("number %d: %v, %v", i+1, has, err)
		}
	}
	for range 20 {
		add(4, 0)
	}
	if len(s) != 1 {
		t.Errorf("%d records are left", len(s))
	}
}
