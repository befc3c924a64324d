package transport

import "github.com/ringfence/ringfence/actor/codec/msgpack"

// Errors of Validate.
var (
	ErrTooDeep   error = msgpack.DepthError(MaxDepth)
	ErrTruncated       = msgpack.ErrTruncated
	ErrTrailing        = msgpack.ErrTrailing
	ErrBadType         = msgpack.ErrBadType
)

var untrusted = msgpack.Rules{Depth: MaxDepth, Strict: true}

// Validate checks that b is exactly one msgpack value that is safe to decode. The value may be
// nested up to MaxDepth. Every length and count must fit into the bytes that are left. Map keys
// must be hashable, and the only extension allowed is the timestamp. msgpack decoders allocate what
// a header declares before they check that it is there, so without this check five bytes could end
// the process. Validate allocates nothing.
func Validate(b []byte) error {
	if flat(b) {
		return nil
	}
	return untrusted.Validate(b)
}

// flat reports whether b is one valid value that can be checked without a stack. Most values are.
func flat(b []byte) bool {
	depth := 0
	for left := 1; left > 0; left-- {
		if len(b) > 0 && b[0] < 0x80 { // a small integer, as most fields of a call are
			b = b[1:]
			continue
		}
		h, err := msgpack.ReadHeader(b)
		if err != nil || h.Kind == msgpack.Map || h.Kind == msgpack.Ext {
			return false
		}
		b = b[h.End:]
		if h.Items > 0 {
			if depth++; left > 1 || depth > MaxDepth {
				return false
			}
			left += h.Items // this array is the last value, so everything that follows is in it
		}
	}
	return len(b) == 0
}
