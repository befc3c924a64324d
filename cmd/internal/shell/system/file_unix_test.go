//go:build unix

package system

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestReplacedFileHasItsModeWhateverTheUmaskOrTheOldMode(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	dir := t.TempDir()
	path := filepath.Join(dir, "file")

	for _, mode := range []fs.FileMode{0o755, 0o600, 0o644} {
		if err := ReplaceFile(path, []byte(mode.String()), mode); err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := os.ReadFile(path)
		files, _ := os.ReadDir(dir)
		if info.Mode() != mode || string(text) != mode.String() || len(files) != 1 {
			t.Errorf("want only a file with %v, got %v with %q among %v", mode, info.Mode(), text, files)
		}
	}
}
