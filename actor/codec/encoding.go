package codec

import "fmt"

// Encoding says how an argument or a result is encoded. The numbers are on the wire.
type Encoding uint8

const (
	EncodingNone    Encoding = 0 // no argument or no result
	EncodingMsgpack Encoding = 1
	EncodingJSON    Encoding = 2
)

// Encode encodes v as JSON if e says so, and otherwise as msgpack.
func (e Encoding) Encode(v any) ([]byte, error) {
	if e == EncodingJSON {
		return MarshalJSON(v)
	}
	return Marshal(v)
}

// Decode decodes b into the variable that into points to.
func (e Encoding) Decode(b []byte, into any) error {
	switch e {
	case EncodingJSON:
		return UnmarshalJSON(b, into)
	case EncodingMsgpack:
		return Unmarshal(b, into)
	}
	return fmt.Errorf("unknown encoding number %d: want msgpack (1) or JSON (2)", e)
}
