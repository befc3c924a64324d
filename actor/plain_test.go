package actor_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	. "github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/private"
)

// common has a method of every common type. Its name says what it takes and returns.
type common struct{ calls []string }

var errCommon = errors.New("of the method")

func (c *common) note(ctx context.Context, arg any) error {
	c.calls = append(c.calls, fmt.Sprintf("%T %v", arg, arg))
	if ctx.Value(failing{}) != nil {
		return errCommon
	}
	return nil
}

func (c *common) None(ctx context.Context) error             { return c.note(ctx, nil) }
func (c *common) NoneInt(ctx context.Context) (int64, error) { return -7, c.note(ctx, nil) }
func (c *common) NoneStr(ctx context.Context) (string, error) {
	return "s", c.note(ctx, nil)
}
func (c *common) NoneBytes(ctx context.Context) ([]byte, error) {
	return nil, c.note(ctx, nil)
}
func (c *common) NoneBool(ctx context.Context) (bool, error) {
	return true, c.note(ctx, nil)
}
func (c *common) Int(ctx context.Context, a int64) error             { return c.note(ctx, a) }
func (c *common) IntInt(ctx context.Context, a int64) (int64, error) { return a, c.note(ctx, a) }
func (c *common) IntStr(ctx context.Context, a int64) (string, error) {
	return fmt.Sprint(a), c.note(ctx, a)
}
func (c *common) IntBytes(ctx context.Context, a int64) ([]byte, error) {
	return fmt.Append(nil, a), c.note(ctx, a)
}
func (c *common) IntBool(ctx context.Context, a int64) (bool, error) {
	return a > 0, c.note(ctx, a)
}
func (c *common) Str(ctx context.Context, a string) error { return c.note(ctx, a) }
func (c *common) StrInt(ctx context.Context, a string) (int64, error) {
	return int64(len(a)), c.note(ctx, a)
}
func (c *common) StrStr(ctx context.Context, a string) (string, error) { return a, c.note(ctx, a) }
func (c *common) StrBytes(ctx context.Context, a string) ([]byte, error) {
	return []byte(a), c.note(ctx, a)
}
func (c *common) StrBool(ctx context.Context, a string) (bool, error) {
	return a != "", c.note(ctx, a)
}
func (c *common) Bytes(ctx context.Context, a []byte) error { return c.note(ctx, a) }
func (c *common) BytesInt(ctx context.Context, a []byte) (int64, error) {
	return int64(len(a)), c.note(ctx, a)
}
func (c *common) BytesStr(ctx context.Context, a []byte) (string, error) {
	return string(a), c.note(ctx, a)
}
func (c *common) BytesBytes(ctx context.Context, a []byte) ([]byte, error) {
	return a, c.note(ctx, a)
}
func (c *common) BytesBool(ctx context.Context, a []byte) (bool, error) {
	return a != nil, c.note(ctx, a)
}

// TestPlainCallsAreTheSame checks that a method of common types returns the same as by reflection,
// for every argument in every encoding.
func TestPlainCallsAreTheSame(t *testing.T) {
	class := define("Common", func(context.Context, *State) (*common, error) {
		return &common{}, nil
	})
	if err := class.Err(); err != nil {
		t.Fatal(err)
	}
	type sent struct {
		e codec.Encoding
		b []byte
	}
	args := []sent{{codec.EncodingNone, nil}, {codec.EncodingMsgpack, nil},
		{codec.EncodingJSON, nil}, {codec.EncodingMsgpack, []byte{0xc4}},
		{codec.EncodingMsgpack, []byte{0xa5, 'x'}}, {9, []byte{1}}}
	for _, v := range []any{nil, int64(0), int64(5), int64(-1), int64(math.MinInt64),
		uint64(math.MaxUint64), "", "x", strings.Repeat("y", 40), strings.Repeat("z", 300),
		strings.Repeat("u", 70_000), []byte{}, []byte("abc"), bytes.Repeat([]byte{3}, 300),
		bytes.Repeat([]byte{4}, 70_000), true, 1.5, []int{1}} {
		b, err := msgpack.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		args = append(args, sent{codec.EncodingMsgpack, b},
			sent{codec.EncodingMsgpack, append(bytes.Clone(b), 0)})
		j, err := codec.EncodingJSON.Encode(v)
		if err != nil {
			t.Fatal(err)
		}
		args = append(args, sent{codec.EncodingJSON, j})
	}
	if len(class.Methods()) != 20 {
		t.Fatal(class.Methods())
	}
	run := func(ctx context.Context, m *hosting.Method, s sent) string {
		in, err := class.New(ctx, nil)
		if err != nil {
			t.Fatal(err)
		}
		arg, bad := m.Decode(s.e, s.b, nil)
		if bad != nil {
			return fmt.Sprintf("%+v", *bad)
		}
		out, e, err := m.Call(ctx, in, arg, s.e)
		return fmt.Sprintf("% x %d %v %q", out, e, err, in.Value().(*common).calls)
	}
	for _, name := range class.Methods() {
		m, _ := class.Method(name)
		if m.Plain.Call == nil {
			t.Errorf("%s is called by reflection", name)
		}
		general := *m
		general.Plain = private.Plain{}
		for _, ctx := range []context.Context{t.Context(), context.WithValue(t.Context(), failing{},
			true)} {
			for _, s := range args {
				if got, want := run(ctx, m, s), run(ctx, &general, s); got != want {
					t.Errorf("%s of % .40x (%d): %.300s\nby reflection: %.300s", name, s.b, s.e,
						got, want)
				}
			}
		}
	}
}

// failing is a context's key. If it is set, methods fail.
type failing struct{}
