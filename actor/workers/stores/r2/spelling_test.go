package r2

import (
	"bytes"
	"slices"
	"testing"
)

const (
	composed   = "caf\u00e9/r\u00e9sum\u00e9"
	decomposed = "cafe\u0301/re\u0301sume\u0301"
	mixed      = "caf\u00e9/re\u0301sume\u0301"
)

func (w world) expectKeys(want ...string) {
	w.t.Helper()
	var got []string
	for f, err := range w.List(w.t.Context(), "", "") {
		w.expect(err, nil)
		got = append(got, f.Key)
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("got the keys %+q, want %+q", got, want)
	}
}

func (w world) expectText(key, want string) {
	w.t.Helper()
	found, err := w.Client.Get(w.t.Context(), key)
	if err != nil || found == nil || string(found.Body) != want {
		w.t.Fatalf("%+q: got %+v, %v; want %+q", key, found, err, want)
	}
}

func TestUnicodeFormsOfAKeyNameOneFile(t *testing.T) {
	forms := []string{composed, decomposed, mixed}
	runWorld(t, func(t *testing.T, w world) {
		for _, first := range forms {
			for _, second := range forms {
				w.put(first, []byte("first"))
				w.expectText(second, "first")
				w.put(second, []byte("second"))
				w.expectKeys(second)
				w.expectText(first, "second")

				w.expect(w.Client.Delete(t.Context(), first), nil)
				for key := range w.Stored() {
					if bytes.Contains([]byte(key), []byte("caf")) {
						t.Fatalf("the record %+q is left", key)
					}
				}
			}
		}
	})
}

func TestCopyOfABucketKeepsBothFormsOfAKey(t *testing.T) {
	runWorld(t, func(t *testing.T, w world) {
		_, err := w.PutCopy(t.Context(), File{Key: composed}, "sum", bytes.NewReader([]byte("c")))
		w.expect(err, nil)
		f, err := w.Restore(t.Context(), File{Key: decomposed, Uploaded: 7}, "sum",
			bytes.NewReader([]byte("d")))
		if err != nil || f.Uploaded != 7 {
			t.Fatalf("got %+v, %v", f, err)
		}

		w.expectText(decomposed, "d")
		w.put(composed, []byte("new"))
		w.expectKeys(decomposed, composed)
		w.expectText(decomposed, "d")
	})
}
