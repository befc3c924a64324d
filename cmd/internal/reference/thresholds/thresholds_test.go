package thresholds

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestMarkdown: every constant that the template names exists, and the result fits under a
// level-two heading.
func TestMarkdown(t *testing.T) {
	body, err := Markdown(root)
	if err != nil {
		t.Fatal(err)
	}

	if countRows(body) == 0 {
		t.Error("the section has no table")
	}
	for line := range strings.Lines(body) {
		if strings.HasPrefix(line, "#") && !strings.HasPrefix(line, "### ") {
			t.Errorf("the heading %q is not of level three", line)
		}
	}
}

func TestMarkdownFailsWithoutTheSource(t *testing.T) {
	if _, err := Markdown(t.TempDir()); err == nil {
		t.Error("Markdown succeeded in an empty directory")
	}
}

func TestFormatsNeverRound(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{formatSize(128_000), "125 KiB"},
		{formatSize(1025), "1,025 bytes"},
		{formatSize(1536 << 20), "1,536 MiB"},
		{formatSize(2 << 30), "2 GiB"},
		{formatDuration(int64(1500 * time.Microsecond)), "1.5ms"},
		{formatDuration(int64(1500 * time.Millisecond)), "1,500 ms"},
		{formatDuration(int64(90 * time.Second)), "90 s"},
		{formatDuration(int64(time.Minute)), "1 minute"},
		{formatDuration(int64(24 * time.Hour)), "24 hours"},
		{formatDuration(int64(168 * time.Hour)), "7 days"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

func TestNumber(t *testing.T) {
	const source = `package p

import "time"

const (
	size   = (2 + 1) << 10
	alias  = size
	wait   = 2 * time.Minute
	millis = 250
	ratio  = 1.5
	twice  = 1
	called = len("abc")
)

var times = struct{ write time.Duration }{write: wait}

func f() { const twice = 2 }
`
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "p"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "p", "p.go"), []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	src := newConstants(dir)

	for ref, want := range map[string]int64{
		"p.alias":              3 << 10,
		"p.times.write":        int64(2 * time.Minute),
		"p.millis*Millisecond": int64(250 * time.Millisecond),
	} {
		if got, err := src.number(ref); got != want || err != nil {
			t.Errorf("%s is %d, %v; want %d", ref, got, err, want)
		}
	}

	for _, ref := range []string{
		"p.missing", "missing.size", "p.twice", "p.ratio", "p.called", "p.size*Furlong",
	} {
		if got, err := src.number(ref); err == nil {
			t.Errorf("%s is %d, want an error", ref, got)
		}
	}
}
