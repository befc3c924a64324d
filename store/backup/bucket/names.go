package bucket

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

// hidden reports whether a listing leaves a name out. Temporary files begin with a dot, and so do
// those that NFS and file managers leave behind.
func hidden(name string) bool { return name == "" || name[0] == '.' }

// checkName refuses a name that could lead out of the bucket, or that no listing would show.
func checkName(name string) error {
	if !fs.ValidPath(name) || slices.ContainsFunc(strings.Split(name, "/"), hidden) {
		return fmt.Errorf("%q is not the name of a backup file", name)
	}
	return nil
}

func checkRange(name string, offset, length int64) error {
	if offset < 0 || length < 0 {
		return fmt.Errorf("no file has %d bytes at offset %d", length, offset)
	}
	return checkName(name)
}

// checkDir returns the name of a directory without a slash at its end.
func checkDir(dir string) (string, error) {
	if dir = strings.TrimSuffix(dir, "/"); dir == "" {
		return "", nil
	}
	return dir, checkName(dir)
}

// sorted sorts a listing, and keeps one entry of each name.
func sorted(entries []Entry) []Entry {
	slices.SortStableFunc(entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(entries, func(a, b Entry) bool { return a.Name == b.Name })
}

// failed says what could not be done, to which file of which bucket. It returns nil for nil.
func failed(verb string, b Bucket, name string, err error) error {
	switch {
	case err == nil:
		return nil
	case name == "":
		return fmt.Errorf("cannot %s %s: %w", verb, b, err)
	}
	return fmt.Errorf("cannot %s %s in %s: %w", verb, name, b, err)
}
