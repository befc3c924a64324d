package msgpack

import (
	"bytes"
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	vmsgpack "github.com/vmihailenco/msgpack/v5"
)

// Each header is written as the library writes it, reads back, and is refused without its payload.
func TestHeaders(t *testing.T) {
	for kind, encode := range map[Kind]func(*vmsgpack.Encoder, int) error{
		Bytes: (*vmsgpack.Encoder).EncodeBytesLen, Array: (*vmsgpack.Encoder).EncodeArrayLen,
		Map: (*vmsgpack.Encoder).EncodeMapLen,
		String: func(e *vmsgpack.Encoder, n int) error {
			return e.EncodeString(strings.Repeat("x", n))
		},
	} {
		for _, n := range []int{0, 1, 15, 16, 31, 32, 255, 256, 65_535, 65_536} {
			var want bytes.Buffer
			short := AppendHeader(nil, kind, n)
			if err := encode(vmsgpack.NewEncoder(&want), n); err != nil ||
				!bytes.HasPrefix(want.Bytes(), short) {
				t.Errorf("kind %d of %d: %x, want %.5x, %v", kind, n, short, want.Bytes(), err)
			}
			for _, head := range [][]byte{short, AppendWideHeader(nil, kind, n)} {
				b := append(head, make([]byte, n)...)
				if kind == Map {
					b = append(b, make([]byte, n)...)
				}
				h, err := ReadHeader(b)
				if err != nil || h.Kind != kind || h.Len() != n || h.Start != len(head) {
					t.Errorf("%x: %+v, %v", head, h, err)
				}
				if _, err := ReadHeader(b[:len(b)-1]); err != ErrTruncated {
					t.Errorf("%x without its last byte: %v", head, err)
				}
			}
		}
	}
}

func TestScalarsComeBack(t *testing.T) {
	for shift := range 64 {
		if n := uint64(1) << shift; ReadUint(AppendUint(nil, n)) != n {
			t.Error(n)
		}
		if n := int64(-1) << shift; ReadInt(AppendInt(nil, n)) != n {
			t.Error(n)
		}
	}
	if ReadFloat(AppendFloat32(nil, 1.5)) != 1.5 || ReadFloat(AppendFloat64(nil, math.Pi)) != math.Pi {
		t.Error("a float has changed")
	}
	for _, at := range []time.Time{time.Unix(1, 0), time.Unix(1, 2), time.Unix(-1, 2)} {
		b := AppendTime(nil, at)
		want, _ := vmsgpack.Marshal(at)
		if got, ok := ReadTime(b); !ok || !got.Equal(at) || !bytes.Equal(b, want) {
			t.Errorf("%v: %x, want %x; read as %v", at, b, want, got)
		}
	}
}

// FuzzSkip: Skip ends where the library does, and strict rules accept nothing more.
func FuzzSkip(f *testing.F) {
	for c := range 256 {
		f.Add(append([]byte{byte(c), 0, 1}, make([]byte, 300)...))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		rest, err := Rules{Depth: MaxDepth}.Skip(b)
		if _, strict := (Rules{Depth: MaxDepth, Strict: true}).Skip(b); strict == nil && err != nil {
			t.Fatalf("%x: only strict rules accept it: %v", b, err)
		}
		if errors.Is(err, DepthError(MaxDepth)) {
			return
		}
		r := bytes.NewReader(b)
		if want := vmsgpack.NewDecoder(r).Skip(); (want == nil) != (err == nil) ||
			err == nil && r.Len() != len(rest) {
			t.Fatalf("%x: %d bytes left, %v; the library: %d, %v", b, len(rest), err, r.Len(), want)
		}
	})
}
