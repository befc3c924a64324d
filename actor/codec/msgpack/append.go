package msgpack

import (
	"encoding/binary"
	"math"
	"time"
)

// Each function but AppendWideHeader writes the shortest form, so equal values have equal bytes.

// AppendBool appends true or false.
func AppendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 0xc3)
	}
	return append(b, 0xc2)
}

// AppendUint appends an unsigned integer.
func AppendUint(b []byte, n uint64) []byte {
	switch {
	case n < 1<<7:
		return append(b, byte(n))
	case n < 1<<8:
		return append(b, 0xcc, byte(n))
	case n < 1<<16:
		return append(b, 0xcd, byte(n>>8), byte(n))
	case n < 1<<32:
		return append32(b, 0xce, uint32(n))
	}
	return append64(b, 0xcf, n)
}

// AppendInt appends an integer. One that is not negative gets the same bytes as from AppendUint.
func AppendInt(b []byte, n int64) []byte {
	switch {
	case n >= 0:
		return AppendUint(b, uint64(n))
	case n >= -1<<5:
		return append(b, byte(n))
	case n >= math.MinInt8:
		return append(b, 0xd0, byte(n))
	case n >= math.MinInt16:
		return append(b, 0xd1, byte(n>>8), byte(n))
	case n >= math.MinInt32:
		return append32(b, 0xd2, uint32(n))
	}
	return append64(b, 0xd3, uint64(n))
}

// AppendFloat32 appends a float of 32 bits.
func AppendFloat32(b []byte, f float32) []byte { return append32(b, 0xca, math.Float32bits(f)) }

// AppendFloat64 appends a float of 64 bits.
func AppendFloat64(b []byte, f float64) []byte { return append64(b, 0xcb, math.Float64bits(f)) }

// AppendString appends a string.
func AppendString(b []byte, s string) []byte {
	return append(AppendHeader(b, String, len(s)), s...)
}

// AppendBytes appends bytes. A nil slice is written as an empty one.
func AppendBytes(b, v []byte) []byte { return append(AppendHeader(b, Bytes, len(v)), v...) }

// wideCodes has the first byte of each kind's header with a length of four bytes. The code before
// it is for a length of two bytes. Strings and bytes have one more before that, for one byte.
var wideCodes = [...]byte{String: 0xdb, Bytes: 0xc6, Array: 0xdd, Map: 0xdf}

// AppendHeader appends the header of a String, Bytes, an Array or a Map. n is as Header.Len.
func AppendHeader(b []byte, k Kind, n int) []byte {
	switch {
	case k == String && n < 32:
		return append(b, 0xa0|byte(n))
	case k == Array && n < 16:
		return append(b, 0x90|byte(n))
	case k == Map && n < 16:
		return append(b, 0x80|byte(n))
	case (k == String || k == Bytes) && n < 1<<8:
		return append(b, wideCodes[k]-2, byte(n))
	case n < 1<<16:
		return append(b, wideCodes[k]-1, byte(n>>8), byte(n))
	}
	return AppendWideHeader(b, k, n)
}

// AppendWideHeader is AppendHeader with a length of four bytes, even if fewer would do.
func AppendWideHeader(b []byte, k Kind, n int) []byte {
	return append32(b, wideCodes[k], uint32(n))
}

// AppendTime appends a timestamp, which has no time zone.
func AppendTime(b []byte, t time.Time) []byte {
	sec, ns := uint64(t.Unix()), uint64(t.Nanosecond())
	switch {
	case sec>>34 != 0:
		return binary.BigEndian.AppendUint64(append32(append(b, 0xc7, 12), 0xff, uint32(ns)), sec)
	case ns == 0 && sec>>32 == 0:
		return append32(append(b, 0xd6), 0xff, uint32(sec))
	}
	return append64(append(b, 0xd7), 0xff, ns<<34|sec)
}

func append32(b []byte, code byte, n uint32) []byte {
	return append(b, code, byte(n>>24), byte(n>>16), byte(n>>8), byte(n))
}

func append64(b []byte, code byte, n uint64) []byte {
	return binary.BigEndian.AppendUint64(append(b, code), n)
}
