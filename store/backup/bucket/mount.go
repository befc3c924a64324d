package bucket

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// IsDirectory reports whether b is in a file system.
func IsDirectory(b Bucket) bool {
	if w, ok := b.(interface{ Unwrap() Bucket }); ok {
		b = w.Unwrap()
	}
	_, ok := b.(*directory)
	return ok
}

// FindLostMount returns the mount point that /etc/fstab lists for a directory, if nothing is
// mounted there. Otherwise it returns "", as it does on systems other than Linux.
func FindLostMount(dir string) string {
	return findLostMount(dir, "/etc/fstab", "/proc/self/mounts")
}

func findLostMount(dir, fstab, mounts string) string {
	mounted := listMountPoints(mounts)
	if len(mounted) == 0 {
		return ""
	}

	for _, at := range listMountPoints(fstab) {
		if !strings.HasPrefix(dir+"/", at+"/") || slices.Contains(mounted, at) {
			continue
		}
		// The kernel lists the target of a link.
		if target, err := filepath.EvalSymlinks(at); err != nil || !slices.Contains(mounted, target) {
			return at
		}
	}
	return ""
}

// listMountPoints reads a file in the format of fstab. One that is missing has none.
func listMountPoints(path string) (all []string) {
	text, _ := os.ReadFile(path)
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0][0] != '#' {
			all = append(all, filepath.Clean(strings.ReplaceAll(fields[1], `\040`, " ")))
		}
	}
	return all
}
