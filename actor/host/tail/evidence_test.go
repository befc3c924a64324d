package tail

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestChattyEventKeepsItsEndsAndItsFirstError(t *testing.T) {
	for _, padding := range []int{0, 500, 5000} {
		var b Lines
		b.Add(Log{Msg: "customer"}, EventBytes)
		for i := range 1000 {
			if i == 500 {
				b.Add(Log{Level: "error", Msg: "cause"}, EventBytes)
			}
			b.Add(Log{Msg: strings.Repeat("x", padding)}, EventBytes)
		}
		b.Add(Log{Msg: "finally"}, EventBytes)
		if b.size > EventBytes || len(b.kept) > eventLines || len(b.kept)+b.omitted != 1003 {
			t.Errorf("%d lines have %d bytes, and %d are omitted", len(b.kept), b.size, b.omitted)
		}

		r := failure("shop", "no")
		r.Logs = b.Logs()
		for _, text := range []string{"customer", "cause", "finally", "omitted"} {
			if !r.shorten().contains(text) {
				t.Errorf("lines of %d bytes have pushed out %q", padding, text)
			}
		}
	}
}

func TestNoisyWorkerTakesNoRecordOfAnother(t *testing.T) {
	var h Hub
	defer h.Close()
	for i := range 20 {
		h.Add(failure("blog", fmt.Sprint("customer ", i)), true)
	}

	random := rand.New(rand.NewPCG(1, 2))
	for range keptRecords {
		h.Add(failure("shop", randomWords(random, 30)+strings.Repeat("x", 5000)), true)
	}

	if a := readPast(t, &h, Filter{Search: "customer"}); len(a.Records) != 20 {
		t.Errorf("%d of 20 records are left", len(a.Records))
	}
}

func TestSearchFindsPathsAndObjects(t *testing.T) {
	r := &Record{Class: "shop", Key: "orders/m%C3%BCller", Host: "shop.test", Method: "PUT"}
	for text, want := range map[string]bool{"shop.test/orders": true, "/orders/Müller": true,
		"shop/orders/m%C3": true, "put": true, "meier": false} {
		if got := (&Filter{Search: text}).Match(r); got != want {
			t.Errorf("%s: got %v", text, got)
		}
	}
}

func TestEarlierLinesAreKeptButNotShownTwice(t *testing.T) {
	var h Hub
	defer h.Close()
	q := &Question{Reader: "live"}
	if _, err := h.Read(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	r := failure("shop", "no")
	r.Earlier = []Log{{Msg: "customer"}}
	h.Add(r, true)

	if a, err := h.Read(t.Context(), q); err != nil || len(a.Records[0].Logs) != 0 {
		t.Errorf("the reader gets %+v, %v", a, err)
	}
	if got := listMessages(&h, Filter{Search: "customer"}); len(got) != 1 {
		t.Errorf("the search finds %q", got)
	}
}
