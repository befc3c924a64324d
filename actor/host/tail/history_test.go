package tail

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/redact"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func failure(worker, text string) *Record {
	return &Record{At: time.Now(), Class: worker, Worker: worker, Key: "path", Kind: "request",
		Outcome: Failed, Error: &text}
}

func listMessages(h *Hub, f Filter) (all []string) {
	for _, g := range h.ListErrors(f, time.Time{}) {
		all = append(all, fmt.Sprint(g.Count, " ", g.Message))
	}
	slices.Sort(all)
	return all
}

func wantMessages(t *testing.T, h *Hub, want ...string) {
	t.Helper()
	if got := listMessages(h, Filter{}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func readPast(t *testing.T, h *Hub, f Filter) *Answer {
	t.Helper()
	a, err := h.Read(t.Context(),
		&Question{Reader: fmt.Sprint(rand.Uint64()), Filter: f, Since: 30 * 24 * time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestSimilarErrorsShareAGroup(t *testing.T) {
	var h Hub
	thrown := func(text, frame string) *Record {
		r := failure("shop", text)
		r.Logs = []Log{{Level: "error", Msg: text + "\n    at " + frame + "\n    at fetch (a.js:1:1)"}}
		return r
	}
	h.Add(thrown("no order 17", "pay (a.js:3:9)"), true)
	h.Add(thrown("no order 5f3a-77", "pay (a.js:8:2)"), true) // after a deployment
	h.Add(thrown("no order 18", "ship (a.js:20:1)"), true)
	h.Add(failure("blog", "no order 19"), true)
	caught := &Record{Class: "shop", Outcome: OK, Logs: []Log{{Level: "error", Msg: "caught\nit"}}}
	caught.SetStatus(500)
	h.Add(caught, false)
	bare := &Record{Class: "shop", Outcome: OK}
	bare.SetStatus(502)
	h.Add(bare, false)
	h.Add(&Record{Class: "Cart", Outcome: OK, Logs: []Log{{Level: "error", Msg: "logged"}}}, false)
	h.Add(&Record{Class: "Cart", Outcome: OK, Status: 404, Logs: []Log{{Level: "warn"}}}, true)
	h.Add(&Record{Class: "shop", Outcome: Deadline, Error: new("the client has left")}, false)
	wantMessages(t, &h, "1 caught", "1 logged", "1 no order 18", "1 no order 19",
		"1 the response has the status 502", "2 no order 5f3a-77")
	found := h.ListErrors(Filter{Search: "ORDER 17"}, time.Time{})
	if len(found) != 1 || found[0].Stack != "    at pay (a.js:3:9)\n    at fetch (a.js:1:1)" {
		t.Errorf("the search finds %+v", found)
	}
}

func randomWords(r *rand.Rand, letters int) string {
	b := make([]byte, letters)
	for i := range b {
		b[i] = "abcdefgh "[r.IntN(9)]
	}
	return "x" + string(b)
}

func TestFloodsLeaveOtherErrors(t *testing.T) {
	slowtest.Only(t)
	r := rand.New(rand.NewPCG(1, 2))
	for name, flood := range map[string]func(i int) *Record{
		"one message": func(int) *Record { return failure("shop", "order 1 is lost") },
		"numbers":     func(i int) *Record { return failure("shop", fmt.Sprint("user ", i)) },
		"any words":   func(int) *Record { return failure("shop", randomWords(r, 30)) },
		"long words":  func(int) *Record { return failure("shop", randomWords(r, 7000)) },
		"unknown classes": func(int) *Record {
			refused := failure(randomWords(r, 9), "no such class")
			refused.Worker = ""
			return refused
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var h Hub
			defer h.Close()
			h.Add(failure("shop", "order 2 is lost"), true)
			time.Sleep(2 * time.Hour)
			h.Add(failure("blog", "beside it"), true)
			for i := range 2500 {
				time.Sleep(time.Millisecond)
				h.Add(flood(i), true)
			}
			for _, text := range []string{"order 2", "beside it"} {
				if a := readPast(t, &h, Filter{Search: text}); len(a.Records) != 1 {
					t.Errorf("%s: %d records have %q", name, len(a.Records), text)
				}
			}
			size := 0
			for _, g := range h.errors.groups {
				for _, s := range g.samples {
					size += s.Record.size()
				}
			}
			if size != h.errors.bytes || size > historyBytes || len(h.errors.groups) > historyGroups {
				t.Errorf("%s: %d groups have %d bytes, and %d are counted", name,
					len(h.errors.groups), size, h.errors.bytes)
			}
		})
	}
}

func TestPastHasEachErrorOnceAndCountsTheRest(t *testing.T) {
	var h Hub
	defer h.Close()
	h.Add(failure("shop", "once"), true)
	if a := readPast(t, &h, Filter{}); len(a.Records) != 1 || a.Omitted != 0 {
		t.Errorf("%+v", a)
	}
	for range 3000 {
		h.Add(failure("blog", "often"), true)
	}
	a := readPast(t, &h, Filter{Objects: []string{"blog"}})
	if len(a.Records) != keptRecords || a.Omitted != 3000-keptRecords {
		t.Errorf("%d records, and %d omitted", len(a.Records), a.Omitted)
	}
}

// savedFile is the file of a Hub whose SaveErrors runs.
type savedFile struct {
	mu      sync.Mutex
	content []byte
	written int // bytes in all
	full    bool
	stop    func()
}

func startSaving(t *testing.T, h *Hub) *savedFile {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	f := &savedFile{stop: func() { cancel(); running.Wait() }}
	running.Go(func() {
		h.SaveErrors(ctx, func(b []byte) bool {
			f.mu.Lock()
			defer f.mu.Unlock()
			if !f.full {
				f.content, f.written = b, f.written+len(b)
			}
			return !f.full
		})
	})
	return f
}

// reopen returns the Hub of a node that starts now.
func (f *savedFile) reopen(t *testing.T) *Hub {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	h := new(Hub)
	if err := h.LoadErrors(f.content); err != nil {
		t.Fatal(err)
	}
	return h
}

func (f *savedFile) setFull(full bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.full = full
}

func TestErrorsOutlastTheProcessForAWeek(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h Hub
		f := startSaving(t, &h)
		h.Add(failure("shop", "first"), true)
		wantMessages(t, f.reopen(t), "1 first")

		time.Sleep(3 * 24 * time.Hour)
		f.setFull(true)
		h.Add(failure("shop", "second"), true)
		wantMessages(t, f.reopen(t), "1 first")
		f.setFull(false)
		time.Sleep(2 * savePause)
		wantMessages(t, f.reopen(t), "1 first", "1 second")

		time.Sleep(4*24*time.Hour + 2*expireEvery)
		wantMessages(t, f.reopen(t), "1 second")
		h.Add(failure("shop", "second"), true)
		synctest.Wait()
		h.Add(failure("shop", "second"), true) // during the pause
		f.stop()
		wantMessages(t, f.reopen(t), "3 second")
	})
}

func TestFloodWritesLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h Hub
		f := startSaving(t, &h)
		for range 6000 {
			h.Add(failure("shop", strings.Repeat("flood ", 300)), true)
			time.Sleep(10 * time.Millisecond)
		}
		f.stop()
		if f.written > 60*saveRate+2*groupBytes {
			t.Errorf("a minute has written %d bytes", f.written)
		}
	})
}

func TestNewSecretLeavesTheFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := Hub{Secrets: new(redact.Secrets)}
		f := startSaving(t, &h)
		defer f.stop()
		h.Add(failure("shop", "bad token hush-hush"), true)
		time.Sleep(time.Minute)
		h.Secrets.Update([]redact.Worker{{Name: "shop", Secrets: map[string]string{"K": "hush-hush"}}})
		h.SetWorkers(nil)
		wantMessages(t, f.reopen(t), "1 bad token [secret K]")
	})
}

func TestLongRecordKeepsItsErrors(t *testing.T) {
	r := failure("shop", strings.Repeat("é", 20_000))
	for i := range 60 {
		r.Logs = append(r.Logs, Log{Level: "info", Msg: fmt.Sprint(i, strings.Repeat("x", 1000))})
	}
	r.Logs[3].Level = "error"
	short := r.shorten()
	if short.size() > 2*sampleLogs || short.Logs[0].Level != "error" ||
		!strings.HasPrefix(short.Logs[len(short.Logs)-1].Msg, "59") || len(r.Logs) != 60 {
		t.Errorf("%d bytes in %d lines", short.size(), len(short.Logs))
	}
}

func TestOutboxKeepsErrorsThroughAnOutage(t *testing.T) {
	o, h := NewOutbox("edge", nil), &Hub{Node: "n"}
	defer h.Close()
	o.Add(&Record{Outcome: OK}, false)
	if o.Take() != nil {
		t.Error("a record is sent that nobody reads")
	}
	o.Add(failure("shop", "rare"), true)
	for range 3 {
		for range 2000 {
			o.Add(failure("shop", "no node answers"), true)
		}
		o.PutBack(o.Take())
	}
	h.Receive(t.Context(), o.Take())
	wantMessages(t, h, "1 rare", "6000 no node answers")
	a := readPast(t, h, Filter{Search: "rare"})
	if len(a.Records) != 1 || a.Records[0].Gateway != "edge" || a.Records[0].Node != "n" {
		t.Errorf("%+v", a)
	}
}

func TestGatewayHearsOfAReaderAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, h := NewOutbox("edge", nil), new(Hub)
		defer h.Close()
		go func() { o.SetWatched(h.Receive(t.Context(), &Batch{Wait: time.Hour}).Watched) }()
		synctest.Wait()
		q := &Question{Reader: "a"}
		if _, err := h.Read(t.Context(), q); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		const sent = 5000
		for range sent {
			o.Add(&Record{Outcome: OK}, false)
		}
		b := o.Take()
		h.Receive(t.Context(), b)
		if a, err := h.Read(t.Context(), q); err != nil || len(a.Records) == 0 ||
			int(a.Lost) != sent-len(b.Records) {
			t.Errorf("%d records, %d lost, %v", len(a.Records), a.Lost, err)
		}
	})
}

func FuzzLoadErrors(f *testing.F) {
	f.Add([]byte(`{"format":1,"groups":[{"hours":[{"hour":1,"count":2}],"records":[null,` +
		`{"class":"a","error":"b\n    at c","logs":[{"level":"error"}]}]},{"records":[]}]}`))
	f.Fuzz(func(t *testing.T, file []byte) {
		var h Hub
		if h.LoadErrors(file) != nil {
			return
		}
		before := len(h.ListErrors(Filter{}, time.Time{}))
		h.unsaved = true
		h.save(func(b []byte) bool {
			var again Hub
			if err := again.LoadErrors(b); err != nil || len(again.errors.groups) < min(before, 1) {
				t.Errorf("%s: %v", b, err)
			}
			return true
		})
		h.expireErrors(time.Now())
	})
}

func TestAwaitSaveOutlastsThePauseBetweenWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := new(Hub)
		f := startSaving(t, h)
		for i, text := range []string{"first", "second"} {
			h.Add(&Record{At: time.Now(), Class: "C", Outcome: Failed, Error: &text}, true)
			h.AwaitSave(t.Context())
			if got := f.reopen(t).ListErrors(Filter{}, time.Time{}); len(got) != i+1 {
				t.Errorf("after the %s error, the file has %+v", text, got)
			}
		}
	})
}
