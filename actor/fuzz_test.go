package actor

import "testing"

// FuzzParseID checks that a text that is accepted is written in the same way again, and names a
// valid object.
func FuzzParseID(f *testing.F) {
	for _, s := range []string{"Counter/a", "Counter/a/b/ä", "C/", "/k", "9/a", "C_0/\x00",
		"C/\xff"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		id, err := ParseID(s)
		if err != nil {
			if len(err.Error()) > 2000 {
				t.Errorf("an error of %d bytes", len(err.Error()))
			}
			return
		}
		if id.String() != s || id.Validate() != nil || validateClass(id.Class) != nil {
			t.Fatalf("%q became %q", s, id)
		}
	})
}
