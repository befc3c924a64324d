package ids

import (
	"strings"
	"testing"
)

// TestStoredForm: programs store the texts of IDs, so a name keeps its key and its text forever.
func TestStoredForm(t *testing.T) {
	c := New([]byte("secret"))
	for _, s := range []struct{ name, key, text string }{
		{"lobby", "lobby",
			"ab376f7b98e54bc05163325dcabf359125d7603666f0077e0e68592d863d758c"},
		{"", "#",
			"b42435cc8e3b370d2c0d7761ffd97e1d9a1f33c86b533468bee289b074323e9f"},
		{"#1", "##1",
			"a0715b06ad15da5abb62a73f62a242251fe26f188415cb8edb6cc55a61426471"},
		{"a name of more than 24 bytes", "a name of more than 24 bytes",
			"89d8affa2b4d3f5bc23af71e970c6117abf451812fd56a9d8e6333748154215b9d235b20"},
		{"a\x00b", "#cd10d3ffb3390a4fad1ea7940b69d26c6ad1ca373f360a626eb29789d03bffda",
			"cd10d3ffb3390a4fad1ea7940b69d26c6ad1ca373f360a626eb29789d03bffda"},
	} {
		key := c.Named(s.name)
		back, err := c.Key(strings.ToUpper(s.text))
		if key != s.key || c.Text(key) != s.text || back != key || err != nil {
			t.Errorf("{%q, %q, %q}, back %q, %v", s.name, key, c.Text(key), back, err)
		}
		if _, err := New([]byte("other")).Key(s.text); err != ErrClass {
			t.Errorf("another class takes the ID of %q: %v", s.name, err)
		}
	}
}

// TestKeysFromGo: a caller in Go may use any key, also one that looks like that of a unique ID.
func TestKeysFromGo(t *testing.T) {
	c := New([]byte("secret"))
	unique := c.Unique([23]byte{1})
	for _, key := range []string{unique, "#x", "#" + strings.Repeat("0", 64),
		strings.ToUpper(unique),
		"#" + c.Text("named"), strings.Repeat("k", 1024)} {
		if back, err := c.Key(c.Text(key)); back != key || err != nil {
			t.Errorf("%.70q comes back as %.70q, %v", key, back, err)
		}
	}
}
