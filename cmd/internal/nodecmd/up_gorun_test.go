//go:build slow

package nodecmd

import (
	"strings"
	"testing"
)

func TestBuiltByGoRun(t *testing.T) {
	hash := strings.Repeat("0123456789abcdef", 4)
	for exe, want := range map[string]bool{
		"/scratch/go-build123/b001/exe/ringfence":     true,
		"/home/u/.cache/go-build/16/" + hash + "-d/x": true,
		"/scratch/go-build123/b001/cmd.test":          false,
		"/usr/local/bin/ringfence":                    false,
		"/home/u/exe/ringfence":                       false,
	} {
		if got := builtByGoRun(exe); got != want {
			t.Errorf("%s: %v, want %v", exe, got, want)
		}
	}
}
