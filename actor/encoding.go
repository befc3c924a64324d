package actor

import (
	"bytes"

	"github.com/ringfence/ringfence/actor/codec"
)

// Raw is a value that is already encoded: exactly one msgpack value, nested at most 100 deep.
// Anything else fails with [ErrBadArgument]. [Marshal] and Put store its bytes as they are, and a
// Get into a *Raw copies the stored value. An empty Raw stands for nil, in both directions. In JSON
// a Raw is base64, like any []byte.
type Raw = codec.Raw

// Raw returns a copy of the encoded value.
func (v Value) Raw() Raw { return bytes.Clone(v.bytes()) }

// Marshal encodes v as msgpack, the format of stored values, arguments and results. It returns an
// error if Unmarshal could not restore the value; the error names the field.
//
// Struct fields are named by their msgpack tag, else by their json tag. Fields that are not
// exported are left out, as in encoding/json. A type may have its own encoding: by the methods of
// msgpack, by MarshalBinary or MarshalText, or by MarshalJSON if it has fields that are not
// exported. A message of Protocol Buffers with a oneof that is set, or with the opaque API, becomes
// its wire bytes. Keys of maps are sorted, so equal values have equal bytes.
func Marshal(v any) ([]byte, error) { return codec.Marshal(v) }

// Unmarshal decodes the output of Marshal into the variable that into points to. It does not retain
// b. Bytes after the value are an error. Empty input decodes as nil, because an empty Raw stands
// for nil.
//
// The result does not depend on the variable's old value, and shares no memory with it. There is
// one exception: a struct field that was added after the value was stored keeps its content, so
// that a program can set defaults first.
//
// The variable may be of another type than the encoded value if that type can hold the value:
// 3.0 fits an int, and 300 does not fit an int8. Names of fields match as in encoding/json, which
// prefers the exact name and else ignores case. In an any, integers become int64, those above its
// range uint64, other numbers float64, bytes a string, lists []any, and maps and structs
// map[string]any.
func Unmarshal(b []byte, into any) error { return codec.Unmarshal(b, into) }

// encodeOptional encodes an argument or a value. nil has no bytes.
func encodeOptional(v any) ([]byte, error) {
	if v == nil {
		return nil, nil
	}
	return Marshal(v)
}
