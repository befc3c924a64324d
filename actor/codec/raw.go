package codec

import (
	"fmt"

	vmsgpack "github.com/vmihailenco/msgpack/v5"
)

// Raw is exactly one msgpack value, or empty for nil. Users know it as actor.Raw.
type Raw []byte

// EncodeMsgpack implements msgpack.CustomEncoder.
func (r Raw) EncodeMsgpack(enc *vmsgpack.Encoder) error {
	if len(r) == 0 {
		return enc.EncodeNil()
	}
	if err := anyValue.Validate(r); err != nil {
		return fmt.Errorf("a Raw is not msgpack: %w", err)
	}
	return enc.Encode(vmsgpack.RawMessage(r))
}

// DecodeMsgpack implements msgpack.CustomDecoder.
func (r *Raw) DecodeMsgpack(dec *vmsgpack.Decoder) error {
	b, err := dec.DecodeRaw()
	*r = Raw(b)
	return err
}
