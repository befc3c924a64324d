package index

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"strings"
	"time"
	"unicode/utf8"
)

// Limits in bytes.
const (
	MaxName = 64
	MaxBy   = 1 << 10 // of a string
)

// The kinds of what an index is sorted by, in their order.
const (
	byInteger = 1 + iota
	byTime
	byString
)

// EncodeBy returns bytes that sort as integers, times and strings do in an index.
func EncodeBy(by any) ([]byte, error) {
	integer := func(kind byte, n int64) []byte {
		return binary.BigEndian.AppendUint64([]byte{kind}, uint64(n)^1<<63)
	}
	if t, ok := by.(time.Time); ok {
		return binary.BigEndian.AppendUint32(integer(byTime, t.Unix()), uint32(t.Nanosecond())), nil
	}
	switch v := reflect.ValueOf(by); {
	case v.CanInt():
		return integer(byInteger, v.Int()), nil
	case v.CanUint() && v.Uint() <= math.MaxInt64:
		return integer(byInteger, int64(v.Uint())), nil
	case v.Kind() != reflect.String:
		return nil, fmt.Errorf("an index cannot be sorted by the %T %.60s; use a string, an int64 "+
			"or a time.Time", by, fmt.Sprint(by))
	case v.Len() > MaxBy:
		return nil, fmt.Errorf("an index cannot be sorted by a string of %d bytes; at most 1 KiB "+
			"is allowed", v.Len())
	default:
		return append([]byte{byString}, escape.Replace(v.String())...), nil
	}
}

// A NUL ends the string in a shard.IndexKey. These keep the order without one.
var (
	escape   = strings.NewReplacer("\x00", "\x01\x01", "\x01", "\x01\x02")
	unescape = strings.NewReplacer("\x01\x01", "\x00", "\x01\x02", "\x01")
)

// DecodeBy undoes EncodeBy. It returns an int64, a time in UTC or a string, or nil for other bytes.
func DecodeBy(b []byte) any {
	integer := func() int64 { return int64(binary.BigEndian.Uint64(b[1:]) ^ 1<<63) }
	switch {
	case len(b) == 9 && b[0] == byInteger:
		return integer()
	case len(b) == 13 && b[0] == byTime:
		return time.Unix(integer(), int64(binary.BigEndian.Uint32(b[9:]))).UTC()
	case len(b) > 0 && b[0] == byString:
		return unescape.Replace(string(b[1:]))
	}
	return nil
}

// CheckName says why an index cannot have a name.
func CheckName(name string) error {
	if name == "" || len(name) > MaxName || !utf8.ValidString(name) ||
		strings.ContainsRune(name, 0) {
		return fmt.Errorf("%.80q cannot name an index; want 1 to %d bytes of UTF-8 without NUL",
			name,
			MaxName)
	}
	return nil
}
