package codec

import "github.com/ringfence/ringfence/actor/codec/msgpack"

// Scalar is a value of a common type. It is encoded and decoded without reflection, which is
// faster. Tests check that the result is the same.
type Scalar struct {
	Kind   Kind // says which field holds the value
	Bool   bool
	Int    int64
	String string
	Bytes  []byte
}

// Kind is the type of a Scalar. Zero stands for no value.
type Kind uint8

const (
	Int Kind = iota + 1
	String
	Bytes
	Bool
)

// Value returns the value in an any.
func (v *Scalar) Value() any {
	switch v.Kind {
	case Int:
		return v.Int
	case String:
		return v.String
	case Bytes:
		return v.Bytes
	}
	return v.Bool
}

// scalarOf returns v as a Scalar. ok is false if its type is not common.
func scalarOf(v any) (s Scalar, ok bool) {
	switch v := v.(type) {
	case int64:
		return Scalar{Kind: Int, Int: v}, true
	case int:
		return Scalar{Kind: Int, Int: int64(v)}, true
	case string:
		return Scalar{Kind: String, String: v}, true
	case []byte:
		return Scalar{Kind: Bytes, Bytes: v}, true
	case bool:
		return Scalar{Kind: Bool, Bool: v}, true
	}
	return Scalar{}, false
}

// Append appends the value as the encoder would.
func (v *Scalar) Append(b []byte) []byte {
	switch v.Kind {
	case Int:
		return msgpack.AppendInt(b, v.Int)
	case Bool:
		return msgpack.AppendBool(b, v.Bool)
	case String:
		if b == nil {
			b = make([]byte, 0, len(v.String)+5)
		}
		return msgpack.AppendString(b, v.String)
	}
	if b == nil {
		b = make([]byte, 0, len(v.Bytes)+5)
	}
	return appendBytes(b, v.Bytes)
}

// Read reads b if it is exactly one value of the kind, as Append writes it. The decoder reads
// everything else.
func (v *Scalar) Read(k Kind, b []byte) (ok bool) {
	switch k {
	case Int:
		v.Int, ok = readInt(b)
	case String:
		var raw []byte
		if raw, ok = readBlob(b, msgpack.String); ok {
			v.String = string(raw)
		}
	case Bytes:
		var raw []byte
		if raw, ok = readBlob(b, msgpack.Bytes); ok {
			v.Bytes = append(make([]byte, 0, len(raw)), raw...)
		}
	}
	if ok {
		v.Kind = k
	}
	return ok
}

// readInto reads b into a pointer to a value of a common type. The decoder reads everything else.
func readInto(b []byte, into any) (ok bool) {
	switch p := into.(type) {
	case *int64:
		if n, ok := readInt(b); ok && p != nil {
			*p = n
			return true
		}
	case *int:
		if n, ok := readInt(b); ok && p != nil && int64(int(n)) == n {
			*p = int(n)
			return true
		}
	case *bool:
		if len(b) == 1 && b[0]&^1 == 0xc2 && p != nil {
			*p = b[0] == 0xc3
			return true
		}
	case *string:
		if raw, ok := readBlob(b, msgpack.String); ok && p != nil {
			*p = string(raw)
			return true
		}
	case *[]byte:
		if raw, ok := readBlob(b, msgpack.Bytes); ok && p != nil {
			// Never reuse the old array: it may be shared.
			*p = append(make([]byte, 0, len(raw)), raw...)
			return true
		}
	}
	return false
}

// readInt reads b if it is exactly one integer that fits an int64.
func readInt(b []byte) (int64, bool) {
	switch h, _ := msgpack.ReadHeader(b); {
	case h.End != len(b):
	case h.Kind == msgpack.Int:
		return msgpack.ReadInt(b), true
	case h.Kind == msgpack.Uint:
		n := int64(msgpack.ReadUint(b))
		return n, n >= 0
	}
	return 0, false
}

// readBlob returns the payload of b, if b is exactly one value of the kind.
func readBlob(b []byte, k msgpack.Kind) ([]byte, bool) {
	h, _ := msgpack.ReadHeader(b) // after an error, the kind is Invalid
	return b[h.Start:], h.Kind == k && h.End == len(b)
}
