package d1

import (
	"unicode/utf8"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// Values is a row, or the parameters of a statement.
type Values []any

// EncodeMsgpack writes a list. Package codec uses DecodeMsgpack only if a type has both methods.
func (v Values) EncodeMsgpack(enc *msgpack.Encoder) error {
	err := enc.EncodeArrayLen(len(v))
	for i := 0; err == nil && i < len(v); i++ {
		err = enc.Encode(v[i])
	}
	return err
}

// DecodeMsgpack keeps blobs apart from texts. A plain any would get both as strings.
func (v *Values) DecodeMsgpack(dec *msgpack.Decoder) error {
	n, err := dec.DecodeArrayLen()
	for *v = nil; err == nil && len(*v) < n; {
		var value any
		if code, _ := dec.PeekCode(); msgpcode.IsBin(code) { // decoding returns the error again
			value, err = dec.DecodeBytes()
		} else {
			value, err = dec.DecodeInterfaceLoose()
		}
		if u, ok := value.(uint64); ok && int64(u) >= 0 {
			value = int64(u)
		}
		*v = append(*v, value)
	}
	return err
}

// bindReals converts integers in place, because D1 binds every number as REAL. A TEXT column has
// "1.0" for 1 there, and imported rows must still match.
func bindReals(params []any) []any {
	for i, p := range params {
		if n, ok := p.(int64); ok {
			params[i] = float64(n)
		}
	}
	return params
}

// repairTexts makes texts valid UTF-8 in place. SQLite stores any bytes as text.
func repairTexts(rows [][]any) []Values {
	out := make([]Values, len(rows))
	for n, row := range rows {
		out[n] = row
		for i, v := range row {
			if s, ok := v.(string); ok && !utf8.ValidString(s) {
				row[i] = string([]rune(s))
			}
		}
	}
	return out
}
