//go:build unix

package setupcmd

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestUnreadableKeyIsNotReplaced(t *testing.T) {
	s := &setup{layout: layout{config: t.TempDir()}}
	first, err := s.loadKey()
	if err != nil {
		t.Fatal(err)
	}
	if again, err := s.loadKey(); err != nil || !again.Equal(first) {
		t.Fatalf("a repetition has another key, or fails: %v", err)
	}

	// Not even root can read through a link to itself.
	path := filepath.Join(s.tlsDir(), "tls.key")
	if err := errors.Join(os.Remove(path), os.Symlink(path, path)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.loadKey(); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("a key that cannot be read gives %v", err)
	}
}
