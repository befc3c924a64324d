package work

import (
	"bytes"
	"math"
	"testing"
	"time"

	"github.com/ringfence/ringfence/store/shard"
)

// Entries are sorted by by, whatever the keys of their objects are.
func TestOrderOfEncodeBy(t *testing.T) {
	epoch := time.Unix(0, 0).UTC()
	var before []byte
	for _, by := range []any{int64(math.MinInt64), int64(-256), int64(-1), int64(0), int64(1),
		int64(256), int64(math.MaxInt64),
		time.Time{}, epoch.Add(-1), epoch, epoch.Add(1), epoch.Add(time.Second),
		epoch.AddDate(8000, 0, 0),
		"", "\x00", "\x00\x00", "\x00\x01", "\x01", "\x01\x00", "\x01\x02", "\x02", "a", "a\x00",
		"a\x01", "a ", "b", "é", "\xff"} {
		b, err := EncodeBy(by)
		if err != nil || DecodeBy(b) != by {
			t.Fatalf("%#v comes back as %#v, %v", by, DecodeBy(b), err)
		}
		key := shard.IndexKey("C", "i", b, "\x01")
		if bytes.Compare(before, key) >= 0 {
			t.Errorf("%#v sorts before the one before it", by)
		}
		_, _, got, k, ok := shard.ParseIndexKey(key)
		if !ok || !bytes.Equal(got, b) || k != "\x01" {
			t.Errorf("the key of %#v has %x and %q", by, got, k)
		}
		before = shard.IndexKey("C", "i", b, "\U0010ffff")
	}
}

func TestTypesOfEncodeBy(t *testing.T) {
	type name string
	now := time.Now()
	for _, same := range [][2]any{{7, int64(7)}, {uint8(7), int64(7)}, {name("x"), "x"},
		{now.In(time.FixedZone("", 3600)), now.UTC()}} {
		a, err := EncodeBy(same[0])
		if b, _ := EncodeBy(same[1]); err != nil || !bytes.Equal(a, b) {
			t.Errorf("%#v is %x, %v; want %x", same[0], a, err, b)
		}
	}
	for _, by := range []any{nil, 1.5, true, []byte("x"), uint64(math.MaxUint64),
		string(make([]byte, MaxIndexBy+1))} {
		if _, err := EncodeBy(by); err == nil {
			t.Errorf("a %T is accepted", by)
		}
	}
}
