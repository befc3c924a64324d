package inmem_test

import (
	"errors"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestLimit(t *testing.T) {
	const rate, ms = 2_000_000, time.Millisecond
	bulk := strings.Repeat("0123456", rate/70+1)[:rate/10] // takes 100 ms
	wantTime := func(t *testing.T, began time.Time, want time.Duration) {
		t.Helper()
		if got := time.Since(began); got < want-ms || got > want+ms {
			t.Errorf("after %v, want %v", got, want)
		}
	}
	virtual(t, "a write arrives bit by bit, and then the end", func(t *testing.T, w *world) {
		c, d := w.pair()
		w.n.Limit(w.a, w.b, rate)
		w.n.Delay(w.a, w.b, 10*ms, 10*ms)
		began := time.Now()
		write(t, c, bulk)
		_ = c.Close()
		read(t, d, bulk[:len(bulk)/2])
		wantTime(t, began, 60*ms)
		if rest, err := io.ReadAll(d); err != nil || string(rest) != bulk[len(bulk)/2:] {
			t.Errorf("%d bytes, %v", len(rest), err)
		}
		wantTime(t, began, 110*ms)
	})
	virtual(t, "streams share it, and directions do not", func(t *testing.T, w *world) {
		c, d := w.pair()
		e, f := w.pair()
		w.n.Limit(w.a, w.b, rate)
		began := time.Now()
		write(t, c, bulk)
		write(t, d, bulk)
		write(t, e, "urgent")
		read(t, f, "urgent")
		wantTime(t, began, ms)
		write(t, e, bulk)
		read(t, c, bulk)
		wantTime(t, began, 100*ms)
		read(t, d, bulk)
		read(t, f, bulk)
		wantTime(t, began, 200*ms)
	})
	virtual(t, "its end keeps the order", func(t *testing.T, w *world) {
		c, d := w.pair()
		w.n.Limit(w.a, w.b, rate)
		began := time.Now()
		write(t, c, bulk)
		w.n.Limit(w.a, w.b, 0)
		write(t, c, "last")
		read(t, d, bulk+"last")
		wantTime(t, began, ms)
	})
	virtual(t, "what waits outlasts a cut, but no loss of power", func(t *testing.T, w *world) {
		c, d := w.pair()
		w.n.Limit(w.a, w.b, rate)
		write(t, c, bulk)
		w.n.Cut(w.a, w.b)
		silent(t, d)
		w.n.Heal(w.a, w.b)
		read(t, d, bulk)
		write(t, c, bulk)
		w.a.PowerOff()
		w.a.PowerOn()
		if got, err := io.ReadAll(d); len(got) > 0 || !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%d bytes, %v", len(got), err)
		}
	})
}
