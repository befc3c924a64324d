package system

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// IsFile reports whether a mode is that of a file on a disk. Use it in place of IsRegular: on
// Windows, Go calls a file irregular if a filter such as OneDrive supplies its content.
func IsFile(mode fs.FileMode) bool { return (mode &^ fs.ModeIrregular).IsRegular() }

// ReplaceFile writes a file atomically, with exactly the given mode. Until it is complete, only its
// owner can read it.
//
// renameio's WriteFile does not fit: it keeps the mode of an old file, even for a secret, applies
// the umask to files that a service must read, and stages them in the temporary directory.
func ReplaceFile(path string, data []byte, mode fs.FileMode) error {
	f, err := os.CreateTemp(filepath.Dir(path), ".tmp-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // fails once it is renamed

	_, err = f.Write(data)
	if err = errors.Join(err, f.Chmod(mode), f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
