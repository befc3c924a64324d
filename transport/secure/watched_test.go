package secure

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// TestFilesThatBecomeValid checks that a certificate which is installed before its validity begins
// is used from then on.
func TestFilesThatBecomeValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, valid := t.TempDir(), time.Now().Add(time.Minute)
		install := func(text string) {
			if err := os.WriteFile(filepath.Join(dir, "tls.crt"), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		install("old")
		w, err := watch(dir, []string{"tls.crt"}, func(_ string, files [][]byte) (string, error) {
			if string(files[0]) == "new" && time.Now().Before(valid) {
				return "", errors.New("not valid yet")
			}
			return string(files[0]), nil
		}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		for install("new"); time.Now().Before(valid); time.Sleep(lookPause) {
			if got := w.current(); got != "old" {
				t.Fatalf("too early: %q is in use", got)
			}
		}
		if got := w.current(); got != "new" {
			t.Errorf("%q is still in use", got)
		}
	})
}
