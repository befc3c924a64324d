package scaffold

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
)

const module = "github.com/ringfence/ringfence"

// Source says where a Go project gets Ringfence from. The zero Source leaves that to the user.
type Source struct {
	Version string // of the module
	Clone   string // an absolute path
}

// FindSource returns the source of the running program, given the version of its module. A program
// that was built in a clone has no version that Go could download, so its projects use that clone.
func FindSource(version string) Source {
	_, file, _, _ := runtime.Caller(0) // a relative path under -trimpath
	if version != "" || !filepath.IsAbs(file) {
		return Source{Version: version}
	}
	clone := filepath.Join(filepath.Dir(file), "..", "..", "..", "..")
	mod, _ := os.ReadFile(filepath.Join(clone, "go.mod")) // the clone may be gone
	if !regexp.MustCompile(`(?m)^module ` + regexp.QuoteMeta(module) + `\s*$`).Match(mod) {
		return Source{}
	}
	return Source{Clone: clone}
}

// formatDirective returns the lines of go.mod that select s.
func (s Source) formatDirective() string {
	switch {
	case s.Version != "":
		return "\nrequire " + module + " " + s.Version + "\n"
	case s.Clone != "":
		return "\nreplace " + module + " => " + strconv.Quote(s.Clone) + "\n"
	}
	return ""
}
