package r2folder

import (
	"cmp"
	"crypto/md5"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"runtime"

	"github.com/ringfence/ringfence/cmd/internal/shell/system"
)

// Create opens a folder for Save, and removes the drafts that a killed download has left.
func Create(dir string) (*Folder, error) {
	if _, err := os.Stat(dir); err != nil {
		if err := os.MkdirAll(dir, 0o777); err != nil {
			return nil, err
		}
	}
	f, err := openRoot(dir)
	if err != nil {
		return nil, err
	}
	if err := f.prepareDirs(); err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("cannot write to %s: %w; use another folder", dir, err)
	}
	return f, nil
}

func (f *Folder) prepareDirs() error {
	for _, name := range []string{MetadataDir, describedDir, EscapedDir} {
		// Through a link, drafts and escaped keys would land among the other files.
		if info, err := f.root.Lstat(name); err == nil && !info.IsDir() {
			return fmt.Errorf("its %s is not a directory", name)
		}
	}
	if err := f.root.RemoveAll(draftDir); err != nil {
		return err
	}
	return f.root.MkdirAll(draftDir, 0o777)
}

// Find returns the name that a key has or would get, and the metadata that is saved for it, if any.
// A key keeps its name, so a second download never leaves two files for one key.
func (f *Folder) Find(key string, isParent bool) (name string, _ *Metadata, _ error) {
	escaped := escapeKey(key)
	if _, err := f.root.Lstat(escaped); err != nil && canBeName(key, runtime.GOOS) {
		free, err := f.canHoldFile(key)
		if err != nil {
			return "", nil, err
		}
		if free {
			m, err := f.readUndamaged(key)
			if err != nil || m == nil && !isParent || m != nil && m.Key == key {
				return key, m, err
			}
		}
	}
	m, err := f.readUndamaged(escaped)
	return escaped, m, err
}

// readUndamaged is readMetadata for a download, which replaces damaged metadata.
func (f *Folder) readUndamaged(name string) (*Metadata, error) {
	m, err := f.readMetadata(name)
	if errors.Is(err, errDamaged) {
		return nil, nil
	}
	return m, err
}

// canHoldFile reports whether only directories lead to a file and to its metadata, and nothing but
// a file stands at their ends. Even a link within the folder may lead to another key's file.
func (f *Folder) canHoldFile(name string) (bool, error) {
	for _, name := range []string{name, nameMetadata(name)} {
		for end := range len(name) + 1 {
			isLast := end == len(name)
			if !isLast && name[end] != '/' {
				continue
			}
			info, err := f.root.Lstat(name[:end])
			if errors.Is(err, fs.ErrNotExist) {
				break
			}
			switch {
			case isBadName(err):
				return false, nil
			case err != nil:
				return false, err
			case isLast && !system.IsFile(info.Mode()), !isLast && !info.IsDir():
				return false, nil
			}
		}
	}
	return true, nil
}

// Save stores what write writes as the file with the key of m. The file gets its name only when it
// is complete and on the disk.
func (f *Folder) Save(m Metadata, isParent bool, write func(io.Writer) error) error {
	digest := md5.New()
	content, err := f.writeDraft(func(w io.Writer) error {
		return write(io.MultiWriter(w, digest))
	})
	defer f.root.Remove(content)
	if err != nil {
		return err
	}
	m.MD5 = hex.EncodeToString(digest.Sum(nil))
	if want := m.Checksums["md5"]; want != "" && want != m.MD5 {
		return fmt.Errorf("its content has the MD5 sum %s, not %s; put the file again", m.MD5, want)
	}
	_ = f.root.Chtimes(content, m.Uploaded, m.Uploaded) // not every file system can
	described, err := f.writeMetadataDraft(m)
	defer f.root.Remove(described)
	if err != nil {
		return err
	}

	f.placing.Lock()
	defer f.placing.Unlock()
	name, _, err := f.Find(m.Key, isParent)
	if err != nil {
		return err
	}
	if err = f.placeFile(name, content, described); isBadName(err) {
		_ = f.root.Rename(nameMetadata(name), described) // if it has got that far
		err = f.placeFile(escapeKey(m.Key), content, described)
	}
	return err
}

// placeFile renames the metadata first. A file without it would be uploaded with a guessed type,
// or under the wrong key.
func (f *Folder) placeFile(name, content, described string) error {
	if old, err := f.root.Lstat(name); err == nil && system.IsFile(old.Mode()) {
		_ = f.root.Chmod(content, old.Mode().Perm()) // not every file system can
	}
	if err := f.moveDraft(described, nameMetadata(name)); err != nil {
		return err
	}
	return f.moveDraft(content, name)
}

// UpdateMetadata replaces the metadata of a file whose name Find has returned, unless it is equal.
func (f *Folder) UpdateMetadata(name string, m Metadata) error {
	old, err := f.readUndamaged(name)
	if err != nil || old != nil && string(encodeMetadata(*old)) == string(encodeMetadata(m)) {
		return err
	}
	described, err := f.writeMetadataDraft(m)
	defer f.root.Remove(described)
	if err != nil {
		return err
	}
	f.placing.Lock()
	defer f.placing.Unlock()
	if old, err = f.readUndamaged(name); err != nil || old != nil && old.Key != m.Key {
		return cmp.Or(err, ErrTaken)
	}
	return f.moveDraft(described, nameMetadata(name))
}

// ErrTaken says that another key has taken a name since Find returned it.
var ErrTaken = errors.New("another key has taken the file's name")

func encodeMetadata(m Metadata) []byte {
	text, _ := json.MarshalIndent(m, "", "  ") // only a year after 9999 fails
	return append(text, '\n')
}

func (f *Folder) writeMetadataDraft(m Metadata) (string, error) {
	return f.writeDraft(func(w io.Writer) error {
		_, err := w.Write(encodeMetadata(m))
		return err
	})
}

// writeDraft returns the draft's name even with an error. The caller must remove it.
func (f *Folder) writeDraft(write func(io.Writer) error) (name string, _ error) {
	name = draftDir + "/" + rand.Text()
	file, err := f.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return name, err
	}
	if err = write(file); err == nil {
		err = file.Sync()
	}
	return name, cmp.Or(err, file.Close())
}

func (f *Folder) moveDraft(draft, name string) error {
	if err := f.root.MkdirAll(path.Dir(name), 0o777); err != nil {
		return err
	}
	return f.root.Rename(draft, name)
}
