//go:build slow

package deploycmd

import "testing"

func TestSecretAsPeopleSaveIt(t *testing.T) {
	for saved, want := range map[string]string{
		"k": "k", "k\n": "k", "\ufeffk\r\n": "k", "\xff\xfek\x00\r\x00\n\x00": "k",
		" a\nb \n\n": " a\nb", "k \r\n": "k", "k\t\u00a0": "k", " \r\n": "",
		"\r\n": "", "caf\xe9": "",
	} {
		if got, err := secretText([]byte(saved)); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v", saved, got, err)
		}
	}
}
