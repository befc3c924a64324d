package codec

import (
	"bytes"
	"testing"
)

func mustMarshal(t *testing.T, v any) []byte {
	t.Helper()
	b, err := Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestOnlySharedTypesPointIntoTheInput(t *testing.T) {
	for _, size := range []int{1, 2 * maxPooled} {
		payload := bytes.Repeat([]byte{7}, size)
		raw := mustMarshal(t, payload)
		input := mustMarshal(t, map[string]any{"A": payload, "B": payload, "C": Raw(raw),
			"D": SharedBytes(payload), "E": SharedRaw(raw)})
		var v struct {
			A []byte
			B Raw
			C SharedRaw
			D SharedBytes
			E []byte
		}
		if err := Unmarshal(input, &v); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(v.C, raw) || !bytes.Equal(v.D, payload) {
			t.Fatalf("%d bytes: the shared fields have other bytes", size)
		}
		if cap(v.C) != len(v.C) || cap(v.D) != len(v.D) {
			t.Errorf("%d bytes: appending to a shared field would change the input", size)
		}

		clear(input)
		if !bytes.Equal(v.A, payload) || !bytes.Equal(v.B, raw) || !bytes.Equal(v.E, payload) {
			t.Errorf("%d bytes: a []byte or a Raw has changed with the input", size)
		}
		if v.C[0] != 0 || v.D[0] != 0 {
			t.Errorf("%d bytes: a shared field is a copy", size)
		}
	}
}

func TestMarshalSharesOnlyASharedRaw(t *testing.T) {
	raw := mustMarshal(t, "text")
	if b := mustMarshal(t, Raw(raw)); &b[0] == &raw[0] {
		t.Error("the encoding of a Raw is the caller's slice")
	}
	if b := mustMarshal(t, SharedRaw(raw)); &b[0] != &raw[0] {
		t.Error("the encoding of a SharedRaw is a copy")
	}
	if b := mustMarshal(t, SharedRaw(nil)); string(b) != "\xc0" {
		t.Errorf("an empty SharedRaw is encoded as %x", b)
	}
	if _, err := Marshal(SharedRaw(raw[:2])); err == nil {
		t.Error("a SharedRaw that is cut short is accepted")
	}
}

func TestEncodersDoNotReuseTheirResults(t *testing.T) {
	for size := maxPooled / 2; size < 4*maxPooled; size += maxPooled / 16 {
		first := mustMarshal(t, []any{bytes.Repeat([]byte{1}, size)})
		want := bytes.Clone(first)
		mustMarshal(t, []any{bytes.Repeat([]byte{2}, size)})
		if !bytes.Equal(first, want) {
			t.Fatalf("%d bytes: the next value has overwritten the result", size)
		}
	}
}

func TestTrim(t *testing.T) {
	if b := Trim(make([]byte, 1000, 2000)); len(b) != 1000 || cap(b) > 1125 {
		t.Errorf("%d bytes keep %d", len(b), cap(b))
	}
	if b := make([]byte, 1000, 1024); &Trim(b)[0] != &b[0] {
		t.Error("a nearly full array is copied")
	}
}
