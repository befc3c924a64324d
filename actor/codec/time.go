package codec

import (
	"encoding/binary"
	"errors"
	"reflect"
	"time"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// A time is stored with its offset from UTC, so that it reads the same on every node. A stored
// value may have only the instant, as a timestamp of msgpack. The forms are:
//
//   - A time in UTC is a timestamp.
//   - In a field of a struct, or a value of a map, any other time is a timestamp, too. Before it
//     comes an entry with the same name and the offset.
//   - Elsewhere such a time is text with a marked length, see appendMarked.

// offsetMark begins the value of an entry with an offset. It is a timestamp with more nanoseconds
// than a second has. The seconds of the timestamp are the offset.
var offsetMark = string([]byte{0xc7, 12, 0xff, 0xff, 0xff, 0xff, 0xff})

const timeLayout = "2006-01-02T15:04:05.999999999Z07:00"

func offsetOf(t time.Time) int {
	_, o := t.Zone()
	return o
}

// timeIn returns the time that a value of a map or a field holds.
func timeIn(v reflect.Value) (t time.Time, ok bool) {
	if (v.Kind() == reflect.Interface || v.Kind() == reflect.Pointer) && !v.IsNil() {
		v = v.Elem()
	}
	if v.Type() != timeType {
		return t, false
	}
	return v.Interface().(time.Time), true
}

// offsetEntry writes the offset of t as the value of a key that is already written, and then writes
// the key again. key is the encoded key.
func (e *encoder) offsetEntry(t time.Time, key []byte) {
	if o := offsetOf(t); o != 0 {
		e.b = binary.BigEndian.AppendUint64(append(e.b, offsetMark...), uint64(o))
		e.b = append(e.b, key...)
		e.offset = true
	}
}

func (e *encoder) time(t time.Time) error {
	if !e.offset && offsetOf(t) != 0 {
		if y := t.Year(); y < 0 || y > 9999 {
			return errors.New("a time outside of the years 0 to 9999 must be in UTC")
		}
		layout := timeLayout
		if offsetOf(t)%60 != 0 {
			layout += ":00"
		}
		e.b = appendMarked(e.b, t.Format(layout))
		return nil
	}
	e.offset = false
	e.b = msgpack.AppendTime(e.b, t)
	return nil
}

// appendMarked appends text with a length of four bytes, even if fewer would do. That marks the
// text as a time.
func appendMarked(b []byte, s string) []byte {
	return append(msgpack.AppendWideHeader(b, msgpack.String, len(s)), s...)
}

// markedTime reads a text that appendMarked has written. b is a whole value.
func markedTime(b []byte) (t time.Time, ok bool) {
	if len(b) < 5 || b[0] != 0xdb || b[1] != 0 || b[2] != 0 || b[3] != 0 {
		return t, false
	}
	t, err := parseTime(string(b[5:]))
	return t, err == nil
}

func parseTime(s string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		if t, e := time.Parse(timeLayout+":00", s); e == nil {
			return t, nil
		}
	}
	return t, err
}

// offsetEntry consumes the next value if it is a UTC offset. The offset applies to the next time
// value.
func (d *decoder) offsetEntry() bool {
	if len(d.b) < 15 || string(d.b[:7]) != offsetMark {
		return false
	}
	d.offset, d.b = int(int64(binary.BigEndian.Uint64(d.b[7:15]))), d.b[15:]
	return true
}

// time reads raw, a whole value, if it is a timestamp.
func (d *decoder) time(raw []byte) (t time.Time, err error) {
	t, ok := msgpack.ReadTime(raw)
	if !ok {
		return t, errNoTime
	}
	o := d.offset
	d.offset = 0
	if o == 0 {
		return t, nil
	}
	// Prefer the local zone, as time.Parse does. It knows about summer time, and an offset does
	// not.
	if local := t.Local(); offsetOf(local) == o {
		return local, nil
	}
	return t.In(time.FixedZone("", o)), nil
}

var errNoTime = errors.New("it is not a timestamp")

func decodeTime(d *decoder, v reflect.Value) error {
	v.SetZero()
	c, err := d.peek()
	if err != nil || c == 0xc0 {
		return d.skip(err)
	}
	var t time.Time
	switch {
	case isText(c):
		var s []byte
		if s, err = d.blob(); err == nil {
			t, err = parseTime(string(s))
		}
	case isExt(c):
		var raw []byte
		if raw, err = d.raw(); err == nil {
			t, err = d.time(raw)
		}
	default:
		return wrongKind(c, timeType, nil)
	}
	if err == nil {
		*v.Addr().Interface().(*time.Time) = t // saves allocating a copy
	}
	return err
}
