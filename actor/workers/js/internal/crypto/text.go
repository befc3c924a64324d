package crypto

import (
	"encoding/base64"
	"encoding/hex"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// bytesFromText takes text and "hex", "base64" or "base64url". Like Node's Buffer, it never fails.
func bytesFromText(a engine.Args) (any, error) {
	if a.Text(1) == "hex" {
		b, _ := hex.DecodeString(a.Text(0)) // it ends before the first bad pair
		return b, nil
	}
	return fromBase64(a.Text(0)), nil
}

// fromBase64 reads both alphabets up to the padding, and skips other characters.
func fromBase64(s string) []byte {
	s, _, _ = strings.Cut(s, "=")
	s = strings.Map(func(r rune) rune {
		switch {
		case r == '+':
			return '-'
		case r == '/':
			return '_'
		case r == '-', r == '_', '0' <= r && r <= '9', 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z':
			return r
		}
		return -1
	}, s)
	if len(s)%4 == 1 {
		s = s[:len(s)-1]
	}
	b, _ := base64.RawURLEncoding.DecodeString(s) // what is left is valid
	return b
}

func textFromBytes(a engine.Args) (any, error) {
	switch a.Text(1) {
	case "hex":
		return hex.EncodeToString(a.Bytes(0)), nil
	case "base64":
		return base64.StdEncoding.EncodeToString(a.Bytes(0)), nil
	}
	return base64.RawURLEncoding.EncodeToString(a.Bytes(0)), nil
}
