package secure

import (
	"crypto/ecdsa"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// write writes a key and certificates. A reader sees either the old or the new contents of each
// file. All are written before the first is replaced, so a full disk leaves the old ones together.
func write(dir string, key *ecdsa.PrivateKey, keyFile string, files map[string][]byte) (err error) {
	if files[keyFile], err = encodeKey(key); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	staged := map[string]string{}
	for name, b := range files {
		f, err := os.CreateTemp(dir, name+".*") // with mode 0600
		if err != nil {
			return err
		}
		defer os.Remove(f.Name()) // fails once it is renamed
		path := filepath.Join(dir, name)
		staged[path] = f.Name()
		_, err = f.Write(b)
		if err = errors.Join(err, inherit(f, path), f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	for path, temporary := range staged {
		if err := os.Rename(temporary, path); err != nil {
			return err
		}
	}
	return nil
}

// inherit gives f the owner and mode of the file that it will replace, if there is one. Otherwise
// a service could not read what root has renewed.
func inherit(f *os.File, path string) error {
	old, err := os.Stat(path)
	if err != nil {
		return nil
	}
	if err := chownLike(f, old); err != nil {
		return fmt.Errorf("cannot keep the owner of %s: %w; run the command as that user or as root",
			path, err)
	}
	return f.Chmod(old.Mode().Perm())
}
