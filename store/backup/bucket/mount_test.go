//go:build unix

package bucket

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyAListedMountIsMissed(t *testing.T) {
	fstab, mounts := filepath.Join(t.TempDir(), "fstab"), filepath.Join(t.TempDir(), "mounts")
	listed := "disk / ext4\n# nas:/c /mnt/c nfs\nnas:/a /mnt/a nfs\nnas:/b /mnt/b\\040b/ nfs\n"
	if err := errors.Join(os.WriteFile(fstab, []byte(listed), 0o600),
		os.WriteFile(mounts, []byte("disk / ext4\nnas:/a /mnt/a nfs\n"), 0o600)); err != nil {
		t.Fatal(err)
	}

	for dir, want := range map[string]string{"/mnt/a/x": "", "/mnt/b b": "/mnt/b b",
		"/mnt/b b/x": "/mnt/b b", "/mnt/b bb": "", "/mnt/c": ""} {
		if got := findLostMount(dir, fstab, mounts); got != want {
			t.Errorf("%s: got %q, want %q", dir, got, want)
		}
	}
	if got := findLostMount("/mnt/b b", fstab, mounts+".missing"); got != "" {
		t.Errorf("without a list of mounts: got %q", got)
	}
}
