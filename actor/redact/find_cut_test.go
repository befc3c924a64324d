package redact

import "testing"

func TestSecretThatTheConsoleCutsIsHidden(t *testing.T) {
	f := newFinder([]secret{{name: "K", value: "SECRETabcdef0123456789"}})
	for text, want := range map[string]string{
		"a SECRETabcdef012... (cut)":       "a [secret K]... (cut)",
		"a SECRETabcdef012345678... (cut)": "a [secret K]... (cut)",
		"a SECRETARY... (cut)":             "a SECRETARY... (cut)",
	} {
		if got := f.replace(text, func(*secret) bool { return true }); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
