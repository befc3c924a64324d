package ops

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestSpoolKeepsOrder adds more than stays in memory, also where no file can be made.
func TestSpoolKeepsOrder(t *testing.T) {
	dir := t.TempDir()
	for dir, inFile := range map[string]bool{dir: true, filepath.Join(dir, "none"): false} {
		s := spool{dir: dir}
		want := [][]byte{[]byte("a"), bytes.Repeat([]byte("b"), spoolBytes), []byte("c")}
		for _, line := range want {
			if err := s.add(line); err != nil {
				t.Fatal(err)
			}
		}
		var got [][]byte
		for line, err := range s.lines() {
			got = append(got, line)
			if err != nil {
				t.Fatal(err)
			}
		}
		files, _ := os.ReadDir(dir)
		if !slices.EqualFunc(got, want, bytes.Equal) || (s.bytes == 1) != inFile || len(files) > 0 {
			t.Errorf("%d lines, %d bytes in memory, files %v", len(got), s.bytes, files)
		}
		s.reset()
	}
}
