package acme

import (
	"crypto/tls"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringfence/ringfence/cmd/internal/shell/system"
)

// copies is a directory with a file for each name, or "" for none. The vault needs a majority, so
// without them a node that restarts alone could not complete a handshake.
type copies string

// load returns the usable copies by name, and removes all other files.
func (dir copies) load() (map[string]*tls.Certificate, error) {
	if dir == "" {
		return nil, nil
	}
	files, err := os.ReadDir(string(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	all := map[string]*tls.Certificate{}
	for _, f := range files {
		text, failed := os.ReadFile(filepath.Join(string(dir), f.Name()))
		if pair := parsePair(text); pair != nil && pair.Leaf.VerifyHostname(f.Name()) == nil {
			all[f.Name()] = pair
		} else if failed == nil {
			failed = dir.remove(f.Name())
		}
		err = errors.Join(err, failed)
	}
	return all, err
}

// save replaces a copy at once.
func (dir copies) save(name string, text []byte) error {
	if dir == "" {
		return nil
	}
	if err := os.MkdirAll(string(dir), 0o700); err != nil {
		return err
	}
	return system.ReplaceFile(filepath.Join(string(dir), name), text, 0o600)
}

func (dir copies) remove(name string) error {
	if dir == "" {
		return nil
	}
	if err := os.Remove(filepath.Join(string(dir), name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
