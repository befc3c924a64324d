package decode

import (
	"encoding/binary"
	"fmt"
)

// Reader decodes bytes step by step. After the first error it returns only zero values, so the
// caller can check for an error once, at the end. It is safe on untrusted input. A Reader allocates
// nothing, and its results alias the input.
type Reader struct {
	Rest []byte // not read yet
	Err  error
}

// Fail records an error, unless there is one already.
func (r *Reader) Fail(format string, args ...any) {
	if r.Err == nil {
		r.Err = fmt.Errorf(format, args...)
	}
	r.Rest = nil
}

// Take returns the next n bytes, or nil if there are fewer.
func (r *Reader) Take(n uint64) []byte {
	if n > uint64(len(r.Rest)) {
		r.Fail("it is truncated: %d bytes are expected, and %d are left", n, len(r.Rest))
		return nil
	}
	v := r.Rest[:n:n]
	r.Rest = r.Rest[n:]
	return v
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if v := r.Take(1); v != nil {
		return v[0]
	}
	return 0
}

// Uint64 reads eight bytes in big endian order.
func (r *Reader) Uint64() uint64 {
	if v := r.Take(8); v != nil {
		return binary.BigEndian.Uint64(v)
	}
	return 0
}

// Uvarint reads a number that binary.AppendUvarint wrote.
func (r *Reader) Uvarint() uint64 {
	v, n := binary.Uvarint(r.Rest)
	if n <= 0 {
		r.Fail("it is truncated within a number")
		return 0
	}
	r.Rest = r.Rest[n:]
	return v
}

// Bytes reads a length and then that many bytes.
func (r *Reader) Bytes() []byte { return r.Take(r.Uvarint()) }

// Count reads the number of items that follow. It fails if the number exceeds most, or if the
// remaining input cannot hold that many items of size bytes. So the caller can allocate them all:
// the memory is proportional to the input.
func (r *Reader) Count(what string, most, size uint64) int {
	n := r.Uvarint()
	if most = min(most, uint64(len(r.Rest))/size); n > most {
		r.Fail("%d %s where at most %d are possible", n, what, most)
		return 0
	}
	return int(n)
}

// Format reads the format byte at the beginning of a stored form.
func (r *Reader) Format(want byte) {
	if f := r.Byte(); r.Err == nil && f != want {
		r.Fail("it has format %d, and this version reads format %d: use the version that wrote it",
			f, want)
	}
}

// End returns the first error. Bytes that are left over are an error too. what names the thing that
// was read.
func (r *Reader) End(what string) error {
	if r.Err == nil && len(r.Rest) > 0 {
		r.Fail("%d bytes too many", len(r.Rest))
	}
	if r.Err != nil {
		return fmt.Errorf("%s: %w", what, r.Err)
	}
	return nil
}
