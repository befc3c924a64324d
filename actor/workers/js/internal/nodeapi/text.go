package nodeapi

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

func isEncoded(a engine.Args) any {
	if string(a.Units(1).Data) == "ascii" {
		return engine.IsASCII(a.Bytes(0))
	}
	return utf8.Valid(a.Bytes(0))
}

// readText returns nil for invalid UTF-8, which TextDecoder's code repairs.
func readText(a engine.Args) any {
	b := a.Bytes(0)
	s := engine.NewString{Len: len(b), Fill: func(to []byte) { copy(to, b) }}
	switch encoding := string(a.Units(1).Data); encoding {
	case "utf8":
		if engine.IsASCII(b) {
			break
		} else if !utf8.Valid(b) {
			return nil
		}
		return engine.DecodeUTF8(engine.SharedText(b))
	case "utf16le":
		s.Len, s.Wide = len(b)/2, true
	case "ascii":
		s.Fill = func(to []byte) {
			for i, c := range b {
				to[i] = c & 0x7f
			}
		}
	case "hex":
		s.Len, s.Fill = 2*len(b), func(to []byte) { hex.Encode(to, b) }
	case "base64", "base64url":
		e := base64.StdEncoding
		if encoding == "base64url" {
			e = base64.RawURLEncoding
		}
		s.Len, s.Fill = e.EncodedLen(len(b)), func(to []byte) { e.Encode(to, b) }
	}
	return s
}

// measureText is Buffer.byteLength. It takes hex and base64 for valid, and so may count too much.
func measureText(a engine.Args) any {
	text := a.Units(0)
	n := text.Len()
	switch string(a.Units(1).Data) {
	case "utf8":
		return text.MeasureUTF8()
	case "utf16le":
		return 2 * n
	case "hex":
		return n / 2
	case "base64", "base64url":
		for n > max(text.Len()-2, 0) && text.At(n-1) == '=' {
			n--
		}
		return n * 3 / 4
	}
	return n
}

// writeText writes as much as fits, and returns its size. Like Node's Buffer, it never fails.
func writeText(a engine.Args) any {
	text, to := a.Units(0), a.Bytes(2)
	switch string(a.Units(1).Data) {
	case "utf8":
		_, n := text.WriteUTF8(to)
		return n
	case "hex":
		return writeHex(to, text)
	case "base64", "base64url":
		return writeBase64(to, text)
	case "utf16le":
		n := min(text.Len(), len(to)/2)
		for i := range n {
			binary.LittleEndian.PutUint16(to[2*i:], uint16(text.At(i)))
		}
		return 2 * n
	}
	if !text.Wide {
		return copy(to, text.Data)
	}
	n := min(text.Len(), len(to))
	for i := range n {
		to[i] = byte(text.At(i))
	}
	return n
}

func encodeText(a engine.Args) any {
	text := a.Units(0)
	return engine.NewBytes{Len: text.MeasureUTF8(), Fill: func(to []byte) { text.WriteUTF8(to) }}
}

func encodeInto(a engine.Args) any {
	read, written := a.Units(0).WriteUTF8(a.Bytes(1))
	return []any{read, written}
}

const (
	noDigit      = 0xff
	alphanumeric = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
)

// The decoders of Go's library refuse input that Node takes, and may write past their result.
var (
	hexDigits    = indexDigits("0123456789abcdef", "0123456789ABCDEF")
	base64Digits = indexDigits(alphanumeric+"+/", alphanumeric+"-_")
)

func indexDigits(alphabets ...string) (values [256]byte) {
	for c := range values {
		values[c] = noDigit
	}
	for _, alphabet := range alphabets {
		for value, c := range alphabet {
			values[c] = byte(value)
		}
	}
	return values
}

// writeHex ends before the first invalid pair.
func writeHex(to []byte, text engine.Units) int {
	to = to[:min(len(to), text.Len()/2)]
	for i := range to {
		high, low := hexDigits[byte(text.At(2*i))], hexDigits[byte(text.At(2*i+1))]
		if high|low == noDigit {
			return i
		}
		to[i] = high<<4 | low
	}
	return len(to)
}

// writeBase64 reads both alphabets up to the padding, and skips other characters.
func writeBase64(to []byte, text engine.Units) (n int) {
	var bits, count uint
	for i := 0; i < text.Len() && n < len(to); i++ {
		if count == 0 && !text.Wide {
			groups := writeGroups(to[n:], text.Data[i:])
			if i, n = i+4*groups, n+3*groups; i == text.Len() || n == len(to) {
				break
			}
		}
		c := byte(text.At(i))
		if c == '=' {
			break
		} else if base64Digits[c] == noDigit {
			continue
		}
		bits, count = bits<<6|uint(base64Digits[c]), count+6
		if count >= 8 {
			count -= 8
			to[n] = byte(bits >> count)
			n++
		}
	}
	return n
}

// writeGroups decodes the leading groups of four digits of base64, and counts them.
func writeGroups(to, text []byte) (n int) {
	for digits := &base64Digits; len(to) >= 3 && len(text) >= 4; n++ {
		a := digits[text[0]]
		b := digits[text[1]]
		c := digits[text[2]]
		d := digits[text[3]]
		if a|b|c|d == noDigit {
			break
		}
		to[0], to[1], to[2] = a<<2|b>>4, b<<4|c>>2, c<<6|d
		to, text = to[3:], text[4:]
	}
	return n
}
