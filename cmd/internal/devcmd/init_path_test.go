//go:build slow

package devcmd

import (
	"os"
	"path/filepath"
	"testing"
)

func TestInitDoesNotRelyOnThePathOfNpx(t *testing.T) {
	for dir, want := range map[string]bool{"bin": true, "node_modules/.bin": false} {
		dir = filepath.Join(t.TempDir(), dir)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "ringfence"), nil, 0o755); err != nil {
			t.Fatal(err)
		}
		t.Setenv("PATH", dir)
		if got := isOnUsersPath("ringfence"); got != want {
			t.Errorf("%s: got %v, want %v", dir, got, want)
		}
	}
}
