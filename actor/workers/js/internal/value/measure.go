package value

import "github.com/ringfence/ringfence/actor/codec/msgpack"

// Size describes an encoded value.
type Size struct {
	// Items is proportional to the memory of the decoded value, without its text and bytes. A
	// scalar counts once, as does each hole of an array, and any other value four times.
	Items     int
	HasBodies bool // or stubs
}

// Measure returns the size of an encoded value without decoding it, which could take a hundred
// times its bytes. It fails unless b is exactly one value.
func Measure(b []byte) (size Size, _ error) {
	rest, err := size.add(b, 0)
	if err == nil && len(rest) > 0 {
		err = msgpack.ErrTrailing
	}
	return size, err
}

// add counts the value at the start of b, and returns what follows it.
func (s *Size) add(b []byte, depth int) (rest []byte, _ error) {
	h, err := msgpack.ReadHeader(b)
	if err != nil {
		return nil, err
	} else if depth > maxDepth {
		return nil, errDeep
	}

	s.Items++
	switch h.Kind {
	case msgpack.Array, msgpack.Map, msgpack.Bytes:
		s.Items += 3
	case msgpack.Ext:
		if b[h.Start] == extension {
			return b[h.End:], s.addExtension(b[h.Start+1:h.End], depth)
		}
		s.Items += 3
	}

	rest = b[h.End:]
	for i := 0; i < h.Items && err == nil; i++ {
		rest, err = s.add(rest, depth+1)
	}
	return rest, err
}

func (s *Size) addExtension(b []byte, depth int) error {
	h, err := msgpack.ReadHeader(b)
	if err != nil || h.Kind != msgpack.Array || h.Items == 0 {
		return errExtension
	}

	switch kind, fields := b[h.End], b[h.End+1:]; kind {
	case kindUndefined:
		s.Items -= 5 // it is a scalar, although the list counts below
	case kindBody:
		s.HasBodies = true
	case kindSparse:
		first, err := msgpack.ReadHeader(fields)
		if err != nil || first.Kind != msgpack.Uint {
			return errExtension
		}
		s.Items += int(min(msgpack.ReadUint(fields[:first.End]), 1<<32))
	}

	rest, err := s.add(b, depth)
	if err == nil && len(rest) > 0 {
		err = errExtension
	}
	return err
}
