package exportfile

import (
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell/system"
)

// File is the destination of an export. What is written goes to a temporary file beside it, so that
// an export that fails leaves the last good one in place. A name that ends in .gz is compressed.
type File struct {
	io.Writer
	path   string
	file   *os.File
	direct bool // path is a pipe or a device, which cannot be replaced
	zip    *gzip.Writer
}

// Create begins to write the file at path. The caller must call Discard.
func Create(path string) (_ *File, err error) {
	f := &File{path: path}
	old, err := os.Stat(path)
	switch {
	case err == nil && old.IsDir():
		return nil, fmt.Errorf("cannot write %s: it is a directory; name a file in it", path)
	case err == nil && !system.IsFile(old.Mode()):
		f.direct = true
		f.file, err = os.OpenFile(path, os.O_WRONLY, 0)
	default:
		if target, err := filepath.EvalSymlinks(path); err == nil {
			f.path = target
		}
		prefix := "." + filepath.Base(f.path) + ".export-"
		removeStale(f.Dir(), prefix)
		f.file, err = os.CreateTemp(f.Dir(), prefix)
		if err == nil && old != nil {
			_ = f.file.Chmod(old.Mode().Perm()) // otherwise only its owner can read it
		}
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, fmt.Errorf("cannot write %s: %w; it needs a directory that exists and is "+
			"writable",
			path, e.Err)
	}
	f.Writer = f.file
	if strings.HasSuffix(strings.ToLower(path), ".gz") {
		f.zip, _ = gzip.NewWriterLevel(f.file, gzip.BestSpeed) // the level is valid
		f.Writer = f.zip
	}
	return f, err
}

// staleAfter is the age at which a temporary file is taken for that of an export that was killed.
const staleAfter = 6 * time.Hour

func removeStale(dir, prefix string) {
	files, _ := os.ReadDir(dir) // Create reports a bad directory
	for _, file := range files {
		if !strings.HasPrefix(file.Name(), prefix) {
			continue
		}
		if st, err := file.Info(); err == nil && time.Since(st.ModTime()) > staleAfter {
			_ = os.Remove(filepath.Join(dir, file.Name())) // the next export tries again
		}
	}
}

// ReplacesObjects reports whether the file that Keep would replace is an export with objects.
// It fails if that file cannot be read.
func (f *File) ReplacesObjects() (bool, error) {
	if f.direct {
		return false, nil
	}
	old, err := os.Open(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	defer old.Close()

	for _, err := range NewReader(old).Lines() {
		if failed, ok := errors.AsType[*fs.PathError](err); ok {
			return false, failed
		}
		return err == nil, nil
	}
	return false, nil
}

// Dir returns a directory for temporary files, or "" for the system's.
func (f *File) Dir() string {
	if f.direct {
		return ""
	}
	return filepath.Dir(f.path)
}

// Keep makes the file durable under its name with suffix appended, and returns that name.
func (f *File) Keep(suffix string) (string, error) {
	var err error
	if f.zip != nil {
		err = f.zip.Close()
	}
	if f.direct {
		return f.path, cmp.Or(err, f.file.Close())
	}
	if err = cmp.Or(err, f.file.Sync(), f.file.Close()); err != nil {
		return "", err
	}
	if err := os.Rename(f.file.Name(), f.path+suffix); err != nil {
		return "", err
	}
	if dir, err := os.Open(f.Dir()); err == nil {
		_ = dir.Sync() // not every file system can
		_ = dir.Close()
	}
	return f.path + suffix, nil
}

// Discard removes the temporary file, unless Keep has kept it.
func (f *File) Discard() {
	_ = f.file.Close()
	if !f.direct {
		_ = os.Remove(f.file.Name())
	}
}
