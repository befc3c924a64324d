package plan

import "testing"

func TestCleanName(t *testing.T) {
	for given, want := range map[string]string{
		" Ops.Example.COM. ": "ops.example.com", "xn--bcher-kva.test": "xn--bcher-kva.test",
		"bücher.test": "", "": "", ".": "", "a..test": "", "*.a.test": "", "a.test:443": "",
		"https://a.test": "", "a.test/": "", "[::1]": "",
	} {
		if got, err := CleanName(given); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q, %v; want %q", given, got, err, want)
		}
	}
}
