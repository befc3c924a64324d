package nodeapi

import (
	"encoding/base64"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// callWithUnits returns the bytes of f's string, or "refused".
func callWithUnits(f engine.BorrowFunc, text string, wide bool) string {
	units := engine.Units{Wide: wide}
	for _, r := range text {
		if wide {
			units.Data = binary.LittleEndian.AppendUint16(units.Data, uint16(r))
		} else {
			units.Data = append(units.Data, byte(r))
		}
	}

	s, ok := f(engine.Args{units}).(engine.NewString)
	if !ok {
		return "refused"
	}
	data := []byte(strings.Repeat("?", s.Len))
	s.Fill(data)
	return string(data)
}

// decodeAsTheStandardSays follows the steps of the Infra Standard.
func decodeAsTheStandardSays(text string) string {
	text = strings.Join(strings.Fields(text), "")
	if len(text)%4 == 0 {
		text = strings.TrimSuffix(strings.TrimSuffix(text, "="), "=")
	}
	b, err := base64.RawStdEncoding.DecodeString(text)
	if err != nil {
		return "refused"
	}
	return string(b)
}

func TestBase64OfAllShortTexts(t *testing.T) {
	var try func(text string, left int)
	try = func(text string, left int) {
		decoded, encoded := decodeAsTheStandardSays(text), "refused"
		isLatin1 := !strings.Contains(text, "Ł") // its low byte is a digit
		if isLatin1 {
			encoded = base64.StdEncoding.EncodeToString([]byte(text))
		}
		for _, wide := range []bool{!isLatin1, true} {
			if got := callWithUnits(atob, text, wide); got != decoded {
				t.Fatalf("atob(%q), wide: %v: got %q, want %q", text, wide, got, decoded)
			}
			if got := callWithUnits(btoa, text, wide); got != encoded {
				t.Fatalf("btoa(%q), wide: %v: got %q, want %q", text, wide, got, encoded)
			}
		}

		if left > 0 {
			for _, r := range "Y/=\n-Ł" {
				try(text+string(r), left-1)
			}
		}
	}
	try("", 6)
	try("cmluZ2Zl", 4)
}
