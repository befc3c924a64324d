package transport

import (
	"fmt"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// The bodies of frames are msgpack arrays of unsigned integers, strings, bytes and arrays.

func appendArray(b []byte, n int) []byte     { return msgpack.AppendHeader(b, msgpack.Array, n) }
func appendUint(b []byte, v uint64) []byte   { return msgpack.AppendUint(b, v) }
func appendString(b []byte, s string) []byte { return msgpack.AppendString(b, s) }
func appendBytes(b, v []byte) []byte         { return msgpack.AppendBytes(b, v) }

// reader reads the fields of an array in order and remembers the first error. The array must have
// passed Validate. A missing field reads as zero, so that a release can append fields.
type reader struct {
	b    []byte
	left int
	what string
	err  error
}

// read begins to read a body, which must be an array.
func read(what string, b []byte) reader {
	r := reader{b: b, what: what}
	if r.err = Validate(b); r.err == nil {
		r.left = r.arrayLen()
	}
	return r
}

func (r *reader) fail(format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf(format, args...)
	}
}

// end returns the error. It ignores fields that a newer version has added.
func (r *reader) end() error {
	if r.err != nil {
		return fmt.Errorf("transport: %s: %w", r.what, r.err)
	}
	return nil
}

func (r *reader) arrayLen() int {
	if r.err != nil {
		return 0
	}
	h, _ := msgpack.ReadHeader(r.b) // after an error, the kind is Invalid
	if h.Kind != msgpack.Array {
		r.fail("an array is missing")
		return 0
	}
	r.b = r.b[h.End:]
	return h.Items
}

// next reports whether there is another field.
func (r *reader) next() bool {
	if r.err != nil || r.left == 0 {
		return false
	}
	r.left--
	return true
}

func (r *reader) uint(name string, limit uint64) uint64 {
	if !r.next() {
		return 0
	}
	h, _ := msgpack.ReadHeader(r.b)
	if h.Kind != msgpack.Uint {
		r.fail("%s is not an unsigned integer", name)
		return 0
	}
	v := msgpack.ReadUint(r.b[:h.End])
	if v > limit {
		r.fail("%s is %d; at most %d is allowed", name, v, limit)
		return 0
	}
	r.b = r.b[h.End:]
	return v
}

// raw reads a string or bytes without copying.
func (r *reader) raw(name string, kind msgpack.Kind, limit int) []byte {
	if !r.next() {
		return nil
	}
	h, _ := msgpack.ReadHeader(r.b)
	if h.Kind != kind {
		r.fail("%s has the wrong type", name)
		return nil
	}
	if h.Len() > limit {
		r.fail("%s is %d bytes long; at most %d are allowed", name, h.Len(), limit)
		return nil
	}
	v := r.b[h.Start:h.End:h.End]
	r.b = r.b[h.End:]
	return v
}

func (r *reader) string(name string, limit int) string { return r.stringLike("", name, limit) }

// stringLike is string, but allocates nothing if the field equals likely.
func (r *reader) stringLike(likely, name string, limit int) string {
	v := r.raw(name, msgpack.String, limit)
	if string(v) == likely {
		return likely
	}
	if !utf8.Valid(v) {
		r.fail("%s is not UTF-8", name)
		return ""
	}
	return string(v)
}

func (r *reader) bytes(name string, limit int) []byte { return r.raw(name, msgpack.Bytes, limit) }

func (r *reader) strings(name string, count, limit int) []string {
	if !r.next() {
		return nil
	}
	n := r.arrayLen()
	if n > count {
		r.fail("%s has %d entries; at most %d are allowed", name, n, count)
	}
	if r.err != nil || n == 0 {
		return nil
	}
	left := r.left
	r.left = n
	out := make([]string, 0, n)
	for range n {
		out = append(out, r.string(name, limit))
	}
	r.left = left
	return out
}
