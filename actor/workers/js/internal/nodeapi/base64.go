package nodeapi

import (
	"encoding/base64"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// btoa returns nil if a unit is above 255.
func btoa(a engine.Args) any {
	text, e := a.Units(0), base64.StdEncoding
	s := engine.NewString{Len: e.EncodedLen(text.Len())}
	if !text.Wide {
		s.Fill = func(to []byte) { e.Encode(to, text.Data) }
		return s
	}

	for i := range text.Len() {
		if text.At(i) > 0xff {
			return nil
		}
	}
	s.Fill = func(to []byte) {
		for i := 0; i < text.Len(); i += 3 {
			group := make([]byte, 0, 3)
			for j := i; j < min(i+3, text.Len()); j++ {
				group = append(group, byte(text.At(j)))
			}
			e.Encode(to[i/3*4:], group)
		}
	}
	return s
}

var standardDigits = indexDigits(alphanumeric + "+/")

// atob is the "forgiving-base64 decode" of the Infra Standard. It returns nil for invalid text.
func atob(a engine.Args) any {
	text := a.Units(0)
	digits, padding := 0, 0
	if !text.Wide {
		digits = 4 * countGroups(text.Data)
	}
	for i := digits; i < text.Len(); i++ {
		switch c := text.At(i); {
		case c <= 0xff && standardDigits[c] != noDigit && padding == 0:
			digits++
		case c == '=':
			padding++
		case !strings.ContainsRune(" \t\n\f\r", c):
			return nil
		}
	}

	if digits%4 == 1 || padding > 2 || padding > 0 && (digits+padding)%4 != 0 {
		return nil
	}
	return engine.NewString{Len: digits * 3 / 4, Fill: func(to []byte) { writeBase64(to, text) }}
}

// countGroups counts the leading groups of four standard digits.
func countGroups(text []byte) (n int) {
	for d := &standardDigits; len(text) >= 4; text = text[4:] {
		if d[text[0]]|d[text[1]]|d[text[2]]|d[text[3]] == noDigit {
			break
		}
		n++
	}
	return n
}
