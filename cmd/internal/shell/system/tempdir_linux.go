package system

import (
	"os"

	"golang.org/x/sys/unix"
)

// EnsureTempDir points TMPDIR to the image's volume if /tmp is missing or read-only. It keeps a
// TMPDIR that the user has set, since temporary files hold unencrypted data.
func EnsureTempDir() { ensureTempDir("/tmp", "/var/lib/ringfence") }

func ensureTempDir(usual, volume string) {
	if os.Getenv("TMPDIR") == "" && !isWritable(usual) && isWritable(volume) {
		_ = os.Setenv("TMPDIR", volume) // the name and the value are valid
	}
}

func isWritable(dir string) bool { return unix.Access(dir, unix.W_OK|unix.X_OK) == nil }
