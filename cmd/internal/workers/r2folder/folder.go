package r2folder

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/transport/saved"
)

// Folder is safe for concurrent use. Its names are relative paths with slashes.
type Folder struct {
	root *os.Root
	// placing is held from choosing a name until the file has it. Two keys that the file system
	// takes for one name would otherwise both find it free.
	placing sync.Mutex

	// download is nil unless the folder is a part of one, which then has the metadata. part is the
	// folder's name there.
	download *Folder
	part     string
}

// ErrNotAFile says that a name is that of a device, a pipe, or a link to anything but a file within
// the folder.
var ErrNotAFile = errors.New("it is neither a regular file nor a link to one within the folder")

// Open opens a folder for reading.
func Open(dir string) (*Folder, error) {
	f, err := openRoot(dir)
	if err != nil {
		return nil, err
	}

	if download, part := findDownload(dir); download != "" {
		f.part = filepath.ToSlash(part)
		if f.download, err = openRoot(download); err != nil {
			return nil, errors.Join(err, f.root.Close())
		}
	}
	return f, nil
}

// findDownload returns the nearest folder above dir that has metadata for it, and the path from
// there to dir. It returns "" if dir has its own metadata, or none.
func findDownload(dir string) (download, part string) {
	download, err := filepath.Abs(dir)
	if err != nil {
		return "", ""
	}

	for {
		if _, err := os.Stat(filepath.Join(download, describedDir, part)); err == nil && part == "" {
			return "", ""
		} else if err == nil {
			return download, part
		}

		// In a shared directory such as /tmp, anybody could choose the files' content types.
		parent := filepath.Dir(download)
		info, err := os.Stat(parent)
		if err != nil || parent == download || info.Mode()&fs.ModeSticky != 0 {
			return "", ""
		}
		part = filepath.Join(filepath.Base(download), part)
		download = parent
	}
}

func openRoot(dir string) (*Folder, error) {
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return nil, fmt.Errorf("%s is not a folder; `r2 object` copies single files", dir)
	}
	root, err := os.OpenRoot(dir)
	return &Folder{root: root}, err
}

// Close releases the folder.
func (f *Folder) Close() error {
	if f.download != nil {
		return errors.Join(f.download.Close(), f.root.Close())
	}
	return f.root.Close()
}

// Walk yields the name of everything but directories and metadata, in no order. A directory that
// cannot be read is yielded with its error, and the walk continues.
func (f *Folder) Walk() iter.Seq2[string, error] {
	return func(yield func(string, error) bool) { f.walkDir(".", yield) }
}

// walkDir holds only some entries of each level in memory, unlike fs.WalkDir.
func (f *Folder) walkDir(name string, yield func(string, error) bool) bool {
	dir, err := f.root.Open(name)
	if err != nil {
		return yield(name, err)
	}
	defer dir.Close()
	for {
		entries, err := dir.ReadDir(256)
		for _, e := range entries {
			switch inner := path.Join(name, e.Name()); {
			case inner == MetadataDir && !e.Type().IsRegular():
			case e.IsDir() && !f.walkDir(inner, yield), !e.IsDir() && !yield(inner, nil):
				return false
			}
		}
		if err != nil {
			return errors.Is(err, io.EOF) || yield(name, err)
		}
	}
}

// OpenFile opens a regular file for reading.
func (f *Folder) OpenFile(name string) (*os.File, fs.FileInfo, error) {
	info, err := f.root.Stat(name)
	if err != nil {
		if link, _ := f.root.Lstat(name); link == nil {
			return nil, nil, err
		}
	}
	if err != nil || !system.IsFile(info.Mode()) {
		return nil, nil, ErrNotAFile
	}
	// If a pipe has just taken the file's place, opening it must not wait for a writer.
	file, err := f.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	if info, err = file.Stat(); err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	return file, info, nil
}

// ReadKey returns the key under which a file is uploaded, and its metadata if it has any.
func (f *Folder) ReadKey(name string) (key string, m *Metadata, err error) {
	switch m, err = f.readMetadata(name); {
	case err != nil:
		return "", nil, err
	case m != nil && (escapedName.MatchString(name) || isSameName(m.Key, name)):
		key = m.Key
	case escapedName.MatchString(name):
		return "", nil, fmt.Errorf("its key is unknown without %s; copy the folder with its "+
			"hidden files, or move the file", nameMetadata(name))
	default: // a plain file, or one that was renamed with its metadata
		key = name
	}
	if other := escapeKey(key); other != name {
		if _, err := f.root.Lstat(other); err == nil {
			return "", nil, fmt.Errorf("%s has the same key; delete one of the two", other)
		}
	}
	return key, m, nil
}

const maxMetadataFile = 1 << 20

// errDamaged says that a file's metadata cannot be decoded.
var errDamaged = errors.New("correct it, or download the file again")

// readMetadata returns nil if a file has none.
func (f *Folder) readMetadata(name string) (*Metadata, error) {
	if f.download != nil {
		return f.download.readMetadata(path.Join(f.part, name))
	}

	file, _, err := f.OpenFile(nameMetadata(name))
	if isAbsent(err) || errors.Is(err, ErrNotAFile) { // such as the directory of NAME.json/x
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", nameMetadata(name), err)
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxMetadataFile))
	if err != nil {
		return nil, err
	}
	m := &Metadata{Key: name}
	if text, err = saved.ToUTF8(text); err == nil {
		err = json.Unmarshal(text, m)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w; %w", nameMetadata(name), err, errDamaged)
	}
	return m, nil
}

// isAbsent reports whether an error says that nothing has a name, or can have it.
func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || isBadName(err)
}

// isBadName reports whether the file system refuses a name, as FAT does with a colon.
func isBadName(err error) bool {
	return errors.Is(err, syscall.ENAMETOOLONG) || errors.Is(err, syscall.EINVAL) ||
		errors.Is(err, syscall.EILSEQ)
}
