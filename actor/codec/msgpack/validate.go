package msgpack

import "fmt"

// MaxDepth is the deepest nesting that Rules can allow.
const MaxDepth = 100

// DepthError says that a value is nested deeper than this limit.
type DepthError int

func (e DepthError) Error() string {
	return fmt.Sprintf("the msgpack value is nested deeper than %d", int(e))
}

// Rules say which values Skip and Validate accept. Neither allocates.
type Rules struct {
	Depth int // how deep arrays and maps may be nested; at most MaxDepth
	// Strict refuses values unsafe for the msgpack library: extensions other than timestamps, and
	// keys of maps that may not be hashable: bytes, arrays, maps and extensions.
	Strict bool
}

// Validate checks that b is exactly one value.
func (r Rules) Validate(b []byte) error {
	rest, err := r.Skip(b)
	if len(rest) > 0 {
		return ErrTrailing
	}
	return err
}

// Skip checks the first value in b, and returns what follows it.
func (r Rules) Skip(b []byte) (rest []byte, err error) {
	var left [MaxDepth + 1]int // values still to come at each depth
	var inMap [MaxDepth + 1]bool
	left[0] = 1
	for depth := 0; depth >= 0; {
		h, err := ReadHeader(b)
		if err != nil {
			return nil, err
		}
		if r.Strict && !isSafe(h.Kind, b[:h.End], inMap[depth] && left[depth]%2 == 0) {
			return nil, ErrBadType
		}
		b = b[h.End:]
		left[depth]--
		if h.Items > 0 {
			if depth++; depth > r.Depth {
				return nil, DepthError(r.Depth)
			}
			left[depth], inMap[depth] = h.Items, h.Kind == Map
		}
		for depth >= 0 && left[depth] == 0 {
			depth--
		}
	}
	return b, nil
}

func isSafe(k Kind, b []byte, isKey bool) bool {
	if k == Ext {
		_, isTime := ReadTime(b)
		return isTime && !isKey
	}
	return !isKey || k != Bytes && k != Array && k != Map
}
