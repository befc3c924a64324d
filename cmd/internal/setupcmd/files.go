package setupcmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringfence/ringfence/cmd/internal/shell/system"
)

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// writeFile replaces a file as a whole, unless it already has the contents.
func writeFile(path string, data []byte, mode fs.FileMode) error {
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, data) {
		return nil
	}
	if err := system.ReplaceFile(path, data, mode); err != nil {
		return err
	}
	return syncParent(path)
}

func renameDurably(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return syncParent(to)
}

func syncParent(path string) error {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func writeSecret(path, text string) error { return writeFile(path, []byte(text), 0o600) }

func writeJSON(path string, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return writeSecret(path, string(b)+"\n")
}

// readSettings returns nil if setup has not run here.
func readSettings(path string) (*settings, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	s := new(settings)
	if err := json.Unmarshal(b, s); err != nil || s.Flags == nil {
		return nil, fmt.Errorf("%s is damaged, or not from setup; repair it, or move it away", path)
	}
	return s, nil
}

// isSameProgram reports false only if both files can be read, and differ.
func isSameProgram(a, b string) bool {
	if a == b {
		return true
	}
	first, err := os.ReadFile(a)
	second, other := os.ReadFile(b)
	return err != nil || other != nil || bytes.Equal(first, second)
}
