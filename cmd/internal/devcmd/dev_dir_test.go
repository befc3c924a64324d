//go:build slow

package devcmd

import (
	"os"
	"path/filepath"
	"testing"
)

func TestDevDirIsIgnored(t *testing.T) {
	old := t.TempDir()
	for dir, want := range map[string]bool{old: false, old + "/a/sub": true, old + "/b/": true} {
		lock, err := lockDevDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		lock.Close()
		if _, err := os.Stat(filepath.Join(dir, ".gitignore")); (err == nil) != want {
			t.Errorf("%s has a .gitignore: %v, want %v", dir, err == nil, want)
		}
	}
}
