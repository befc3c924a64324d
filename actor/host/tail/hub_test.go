package tail_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
)

func record(key string) *tail.Record {
	return &tail.Record{At: time.Now(), Class: "C", Key: key, Outcome: tail.OK}
}

// TestRead repeats questions whose answers were lost. A repeated question has the same answer, no
// record comes twice, and records without room are counted.
func TestRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h tail.Hub
		defer h.Close()
		read := func(q tail.Question) *tail.Answer {
			t.Helper()
			a, err := h.Read(t.Context(), &q)
			if err != nil {
				t.Fatal(err)
			}
			return a
		}
		h.Add(record("old"), true)
		h.Add(record("unseen"), false)
		if a := read(tail.Question{Reader: "a", Since: time.Minute}); !a.New ||
			len(a.Records) != 1 || a.Records[0].Key != "old" {
			t.Fatalf("%+v", a)
		}
		if !h.On() {
			t.Fatal("somebody looks")
		}
		const sent = 10_000
		for i := range sent {
			h.Add(record(fmt.Sprint(i)), false)
		}
		got, last, lost := 0, uint64(1), uint64(0)
		for {
			q := tail.Question{Reader: "a", After: last}
			a := read(q)
			if again := read(q); again.Last != a.Last || a.New {
				t.Fatalf("%+v and then %+v", a, again)
			}
			for _, r := range a.Records {
				if r.Key != fmt.Sprint(got) {
					t.Fatalf("got %s, want %d", r.Key, got)
				}
				got++
			}
			lost = a.Lost
			if len(a.Records) == 0 {
				break
			}
			last = a.Last
		}
		if got+int(lost) != sent || lost == 0 {
			t.Errorf("%d records and %d lost, of %d", got, lost, sent)
		}
		time.Sleep(time.Minute)
		if h.On() {
			t.Error("the reader has gone, and yet records are made")
		}
	})
}

func TestFilter(t *testing.T) {
	text := "No stock"
	r := &tail.Record{Class: "Stock", Key: "a/b", Method: "Sell", Outcome: tail.Failed,
		Error: &text}
	for want, filters := range map[bool][]tail.Filter{
		true: {{}, {Objects: []string{"Map", "Stock"}}, {Objects: []string{"Stock/a/b"}},
			{Prefix: "a/"},
			{Method: "Sell", Outcome: "error", Search: "STOCK"}},
		false: {{Objects: []string{"Stock/a"}}, {Prefix: "b"}, {Method: "sell"}, {Outcome: "ok"},
			{Search: "x"}},
	} {
		for _, f := range filters {
			if f.Match(r) != want {
				t.Errorf("%+v: want %v", f, want)
			}
		}
	}
}

// TestTooManyTails: beyond so many tails the next one is refused, and the others go on.
func TestTooManyTails(t *testing.T) {
	var h tail.Hub
	defer h.Close()
	for i := range 65 {
		_, err := h.Read(t.Context(), &tail.Question{Reader: fmt.Sprint(i)})
		if (err == nil) != (i < 64) {
			t.Errorf("tail %d: %v", i+1, err)
		}
	}
}
