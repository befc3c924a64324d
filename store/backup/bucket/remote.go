package bucket

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// looksRemote reports whether a path was probably meant as something else: HOST:/PATH, a remote of
// rclone, a share of Windows, a URL without its scheme, or a variable that nothing has expanded.
// Taken as a path, it would put the backup on the disk whose loss it should survive.
func looksRemote(path string) bool {
	switch first, _, _ := strings.Cut(path, "/"); first {
	case "", ".", "..", "~":
		return false
	}
	return strings.ContainsAny(path, `:?$\{`)
}

// openDoubtfulPath opens a path that looks remote only if it has a backup: such backups exist, and
// their nodes must still start.
func openDoubtfulPath(path string) (Bucket, error) {
	root, err := filepath.Abs(path)
	if logs, _ := fs.Glob(os.DirFS(root), "*/log"); err != nil || len(logs) == 0 {
		return nil, errors.New("it looks like a remote place or an unexpanded variable, but " +
			"would be a folder on this machine; mount the place and give its absolute path, " +
			"write s3://BUCKET/PREFIX, or begin with ./ if you mean a local folder")
	}
	d := newDirectory(root)
	d.looksRemote = true
	return d, nil
}

// Warning returns what the user should know about the URL that b was opened with, or "".
func Warning(b Bucket) string {
	if w, ok := b.(interface{ Unwrap() Bucket }); ok {
		b = w.Unwrap()
	}
	if d, ok := b.(*directory); !ok || !d.looksRemote {
		return ""
	}
	return "the backup's URL looks like a remote place, but is the local folder " + b.String() +
		"; move the backup off this machine, or give that absolute path"
}
