package body

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

func newBudget() *budget.Budget { return budget.New(16<<20, slog.New(slog.DiscardHandler)) }

func readAll(b *Body) ([]byte, error) {
	return io.ReadAll(&Reader{Next: func() ([]byte, error) { return b.Next(b.life) }})
}

func TestBytesArriveInOrderWhateverIsReadAhead(t *testing.T) {
	data := make([]byte, 3<<20)
	rand.Read(data)
	for _, ahead := range []int64{0, 5000, 2 << 20, 4 << 20} {
		b := New(t.Context(), newBudget(), iotest.HalfReader(bytes.NewReader(data)), -1)
		b.ReadAhead(t.Context(), ahead/2)
		b.Prefetch(ahead)
		if got, err := readAll(b); err != nil || !bytes.Equal(got, data) {
			t.Errorf("%d ahead: %d bytes, %v", ahead, len(got), err)
		}
	}
}

func TestABodyHasItsDeclaredLength(t *testing.T) {
	for length, want := range map[int64]error{-1: nil, 2: ErrLength, 3: nil, 4: ErrLength} {
		if _, err := readAll(New(t.Context(), newBudget(), strings.NewReader("abc"), length)); err != want {
			t.Errorf("length %d: %v", length, err)
		}
	}
}

func TestMemoryIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		life, end := context.WithCancel(t.Context())
		memory := newBudget()
		charged := func() int {
			synctest.Wait()
			return memory.Usage().Bytes["bodies"]
		}
		b := New(life, memory, rand.Reader, -1)
		for range 20 {
			b.Take()
			if charged() > 3*maxWindow {
				t.Fatalf("a stream holds %d bytes", charged())
			}
		}
		if err := b.ReadAhead(life, 1<<30); err != budget.ErrFull {
			t.Errorf("reading beyond the budget: %v", err)
		}
		end()
		if charged() != 0 {
			t.Errorf("%d bytes are charged after the end", charged())
		}
	})
}
