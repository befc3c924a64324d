package system

import (
	"io/fs"
	"testing"
)

func TestAFileInACloudDirectoryIsAFile(t *testing.T) {
	for mode, want := range map[fs.FileMode]bool{0o644: true, fs.ModeIrregular | 0o666: true,
		fs.ModeIrregular | fs.ModeDir: false, fs.ModeSymlink: false, fs.ModeNamedPipe: false,
		fs.ModeDevice | fs.ModeCharDevice: false} {
		if got := IsFile(mode); got != want {
			t.Errorf("%v: got %v, want %v", mode, got, want)
		}
	}
}
