package saved

import (
	"encoding/json"
	"testing"
	"unicode/utf8"
)

// FuzzReadJSON: a text is refused, or becomes JSON in UTF-8. Such JSON is never refused.
func FuzzReadJSON(f *testing.F) {
	for _, s := range []string{"", " ", `{"a":1}`, "\ufeff5", "\xff\xfe5\x00", "\x005", `{"a":`,
		"[1,]", "{a:1}", "“a”", "\"\xff\"", "\u00a05", "\u00a0x", "a=1", "1,5"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		got, err := ReadJSON(b)
		if (err == nil) != (json.Valid(got) && utf8.Valid(got)) ||
			err != nil && json.Valid(b) && utf8.Valid(b) {
			t.Errorf("%q: %q, %v", b, got, err)
		}
	})
}
