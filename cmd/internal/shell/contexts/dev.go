package contexts

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A running `dev` locks an empty file beside the logins, whose name has its directory and its
// address. The lock ends with the process, so a killed one misleads nobody.

// devFiles returns the folder of those files, or "" if the user has no home, and its entries.
func devFiles() (string, []os.DirEntry) {
	path, err := FindPath()
	if err != nil {
		return "", nil
	}
	folder := filepath.Join(filepath.Dir(path), "dev")
	all, _ := os.ReadDir(folder) // it need not exist
	return folder, all
}

func devPrefix(dir string) string { return fmt.Sprintf("%.12x-", sha256.Sum256([]byte(dir))) }

// removeUnlocked reports whether the file's `dev` has ended.
func removeUnlocked(path string) bool {
	lock, err := vfs.Default.Lock(path)
	if err != nil {
		return false
	}
	lock.Close()
	os.Remove(path)
	return true
}

// AnnounceDev makes FindDev return addr in the current directory and below, until end is called.
// It does nothing for a user who cannot save a login.
func AnnounceDev(addr string) (end func()) {
	folder, all := devFiles()
	if folder == "" || os.MkdirAll(folder, 0o700) != nil {
		return func() {}
	}
	for _, e := range all { // a new file may not be locked yet
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > time.Minute {
			removeUnlocked(filepath.Join(folder, e.Name()))
		}
	}

	path := filepath.Join(folder, devPrefix(FindDirectory())+url.QueryEscape(addr))
	lock, err := vfs.Default.Lock(path)
	if err != nil {
		return func() {}
	}
	return func() {
		lock.Close()
		os.Remove(path)
	}
}

// FindDev returns the address of the `dev` that runs in the current directory or above, or "".
func FindDev() string {
	folder, all := devFiles()
	for dir := FindDirectory(); dir != ""; dir = findParent(dir) {
		prefix := devPrefix(dir)
		for _, e := range all {
			escaped, ok := strings.CutPrefix(e.Name(), prefix)
			if ok && !removeUnlocked(filepath.Join(folder, e.Name())) {
				addr, _ := url.QueryUnescape(escaped) // AnnounceDev has escaped it
				return addr
			}
		}
	}
	return ""
}
