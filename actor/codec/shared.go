package codec

import "bytes"

// Encoded bytes never change, whether they are an argument, a result, a stored value or the body of
// a frame. So any layer may keep them, send them again or point into them, and a large value is not
// copied on its way. A copy is made in only two cases:
//
//   - At the edge of user code, whose slices remain its own to change. Without the copy, a class
//     could alter a cached value, and a caller the argument of a retry. Raw and []byte always copy.
//   - Where a small value is kept for long, and would keep a much larger array alive.
//
// The types below skip the copy. They must never hold bytes that user code can reach.

// SharedRaw is exactly one msgpack value, like Raw. Marshal returns it as it is, and Unmarshal
// points it into its input. It keeps an encoded nil, so that it is empty only without a value.
type SharedRaw []byte

// SharedBytes is encoded like a []byte. Unmarshal points it into its input.
type SharedBytes []byte

// Trim returns b, or a copy if b has much unused capacity. Caches and budgets count only the length
// of what they keep.
func Trim(b []byte) []byte {
	if cap(b)-len(b) > len(b)/8 {
		return bytes.Clone(b)
	}
	return b
}
