package actor_test

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	. "github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/hosting"
)

func TestRawInStorage(t *testing.T) {
	_, s := newMemory()
	ctx := t.Context()
	raw := Raw{0xa1, 'x'}
	if err := s.Put(ctx, "r", raw); err != nil {
		t.Fatal(err)
	}
	raw[1] = 'y'
	if v, _, err := Get[string](ctx, s, "r"); v != "x" || err != nil {
		t.Error(v, err)
	}
	got, ok, err := Get[Raw](ctx, s, "r")
	if !ok || err != nil || !bytes.Equal(got, []byte{0xa1, 'x'}) {
		t.Error(got, ok, err)
	}
	got[1] = 'z'
	many, err := s.GetMany(ctx, "r")
	if err != nil || string(many["r"].Raw()) != "\xa1x" {
		t.Error(many, err)
	}
	many["r"].Raw()[1] = 'z'
	if v, _, _ := Get[string](ctx, s, "r"); v != "x" {
		t.Errorf("%q: what is stored follows a copy", v)
	}
	if err := s.Put(ctx, "r", Raw{0xc1}); !errors.Is(err, ErrBadArgument) ||
		!strings.Contains(err.Error(), "not msgpack") {
		t.Error(err)
	}
	if err := s.Put(ctx, "nil", Raw(nil)); err != nil {
		t.Error(err)
	}
	if p, ok, err := Get[*int](ctx, s, "nil"); p != nil || !ok || err != nil {
		t.Error(p, ok, err)
	}
}

const (
	png       = "\x89PNG\xff"
	pngBase64 = `"iVBOR/8="`
)

type blob struct{}

func (blob) Any(context.Context) (any, error)     { return png, nil }
func (blob) Text(context.Context) (string, error) { return png, nil }

func TestBytesAsWholeResult(t *testing.T) {
	c := define("Blob", func(context.Context, *State) (blob, error) { return blob{}, nil })
	in, err := c.New(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, _ := c.Method("Any")
	if got, _, err := m.Call(t.Context(), in, hosting.Arg{},
		codec.EncodingJSON); string(got) != pngBase64 {
		t.Errorf("an any: %s, %v", got, err)
	}
	m, _ = c.Method("Text")
	if got, _, err := m.Call(t.Context(), in, hosting.Arg{}, codec.EncodingJSON); err == nil {
		t.Errorf("a string: %s", got)
	}
}

type counting struct{}

func (counting) Add(context.Context, int64) error { return nil }
func (counting) Get(context.Context) error        { return nil }

// CheckJSON leaves to Decode other encodings, and the argument of a method that takes none.
func TestCheckJSON(t *testing.T) {
	c := define("Counting", func(context.Context, *State) (counting, error) {
		return counting{}, nil
	})
	for _, x := range []struct {
		method, arg string
		ok          bool
	}{{"Add", "5", true}, {"Add", "null", false}, {"Add", "{", true}, {"Get", "null", true}} {
		m, _ := c.Method(x.method)
		if err := m.CheckJSON([]byte(x.arg)); (err == nil) != x.ok {
			t.Errorf("%s(%s): %v", x.method, x.arg, err)
		}
	}
}
