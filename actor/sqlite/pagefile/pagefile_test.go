package pagefile

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
)

// memory is a Store.
type memory map[string][]byte

func (m memory) Page(_ context.Context, key string) ([]byte, bool, error) {
	v, ok := m[key]
	return v, ok, nil
}

func (m memory) WritePages(_ context.Context, entries []actor.Entry) error {
	for _, e := range entries {
		if raw := hosting.SharedBytes(e.Value); raw == nil {
			delete(m, e.Key)
		} else {
			m[e.Key] = raw
		}
	}
	return nil
}

func TestDifference(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		base := make([]byte, PageSize)
		for range r.IntN(3) * 100 {
			base[r.IntN(PageSize)] = byte(r.Uint32())
		}
		next := bytes.Clone(base)
		for range r.IntN(20) {
			at := r.IntN(PageSize)
			for i := at; i < min(at+r.IntN(60), PageSize); i++ {
				next[i] = byte(r.IntN(3))
			}
		}
		d, ok := difference(base, next, PageSize)
		if !ok {
			t.Fatal("a small difference is too long")
		}
		if err := apply(base, d); err != nil || !bytes.Equal(base, next) {
			t.Fatalf("%x does not lead to the page: %v", d, err)
		}
	}
}

func FuzzApply(f *testing.F) {
	f.Add([]byte{1, 2, 3, 4})
	f.Add(bytes.Repeat([]byte{0xff}, 20))
	f.Fuzz(func(t *testing.T, d []byte) { _ = apply(make([]byte, PageSize), d) })
}

// TestFile compares a file with plain bytes.
func TestFile(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	store, plain := memory{}, []byte(nil)
	f := New(t.Context(), store)
	for range 400 {
		if err := f.Begin(); err != nil {
			t.Fatal(err)
		}
		next := bytes.Clone(plain)
		for range r.IntN(6) {
			n := r.IntN(len(next)/PageSize + 1)
			if n == len(next)/PageSize {
				next = append(next, zeros...)
			}
			page := next[n*PageSize:][:PageSize]
			for range 1 + r.IntN(2)*r.IntN(2000) {
				page[r.IntN(PageSize)]++
			}
			page[countAt+3]++
			if _, err := f.WriteAt(page, int64(n)*PageSize); err != nil {
				t.Fatal(err)
			}
		}
		if len(next) > PageSize && r.IntN(5) == 0 {
			next = next[:PageSize*(1+r.IntN(len(next)/PageSize-1))]
			if err := f.Truncate(int64(len(next))); err != nil {
				t.Fatal(err)
			}
		}
		if r.IntN(3) == 0 {
			f.Discard()
		} else if _, err := f.Flush(); err != nil {
			t.Fatal(err)
		} else {
			plain = next
		}
		if r.IntN(4) == 0 {
			f = New(t.Context(), store)
			if err := f.Begin(); err != nil {
				t.Fatal(err)
			}
		}
		got := make([]byte, f.Size())
		for at := 0; at < len(got); at += PageSize {
			if _, err := f.ReadAt(got[at:][:PageSize], int64(at)); err != nil {
				t.Fatal(err)
			}
		}
		if !bytes.Equal(got, plain) {
			t.Fatalf("the file has %d bytes, and not the right ones; want %d", len(got), len(plain))
		}
	}
	if _, err := f.ReadAt(make([]byte, 10), f.Size()); err != io.EOF {
		t.Errorf("after the end: %v", err)
	}
	if len(store) > 1+2*len(plain)/PageSize {
		t.Errorf("%d keys are stored for %d pages", len(store), len(plain)/PageSize)
	}
}

// TestStoredForm: pages that are stored today must be readable for ever.
func TestStoredForm(t *testing.T) {
	store := memory{}
	f := New(t.Context(), store)
	first, second := bytes.Clone(zeros), slices.Repeat([]byte{7}, PageSize)
	copy(first[countAt:], "twenty bytes, counts")
	for i, page := range [][]byte{first, second} {
		if _, err := f.WriteAt(page, int64(i)*PageSize); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := f.Flush(); err != nil {
		t.Fatal(err)
	}
	second[300] = 8
	if _, err := f.WriteAt(second, PageSize); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Flush(); err != nil {
		t.Fatal(err)
	}
	const count = "7477656e74792062797465732c20636f756e7473"
	for key, want := range map[string]string{
		"\x00":                 "03" + "00000002" + count + "1814" + count,
		"\x00\x00\x00\x02\x01": "ac020108",
	} {
		if got := hex.EncodeToString(store[key]); got != want {
			t.Errorf("%x is stored as %s, and was %s", key, got, want)
		}
	}
	base := store["\x00\x00\x00\x02\x00"]
	if len(store) != 3 || !bytes.Equal(base, slices.Repeat([]byte{7}, PageSize)) {
		t.Errorf("stored: %d keys, page 2 is %.10x", len(store), base)
	}
	store["\x00"][0] = 2
	if err := f.Begin(); err == nil {
		t.Error("a form of the future was read")
	}
}

// TestChanged: a file that is no longer the one that a transaction began with is not read.
func TestChanged(t *testing.T) {
	store := memory{}
	f, other := New(t.Context(), store), New(t.Context(), store)
	page := bytes.Clone(zeros)
	for i := range 2 {
		page[countAt]++
		if _, err := f.WriteAt(page, 0); err != nil {
			t.Fatal(err)
		}
		if _, err := f.Flush(); err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			if err := other.Begin(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if _, err := other.ReadAt(page, 0); !errors.Is(err, ErrChanged) {
		t.Errorf("got %v", err)
	}
}
