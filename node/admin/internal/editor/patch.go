package editor

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/aymanbagabas/go-udiff"

	"github.com/ringfence/ringfence/node/deploy"
)

// none is the name of a file before it is added, or after it is removed.
const none = "/dev/null"

// content returns a file of s with changes, or nil if there is none.
func content(s *deploy.Sources, changed map[string][]byte, name string) []byte {
	if now, ok := changed[name]; ok {
		return now
	} else if in, ok := s.Inputs[name]; ok {
		return append([]byte{}, in.Content...)
	}
	return nil
}

// originals returns the Project of s with changes. It keeps what earlier edits have replaced.
// Otherwise the patch would lack changes that are deployed, and the next `deploy` would lose them.
func originals(s *deploy.Sources, changed map[string][]byte) map[string][]byte {
	all := map[string][]byte{}
	for name := range changed {
		all[name] = content(s, nil, name)
	}
	maps.Copy(all, s.Project)
	maps.DeleteFunc(all, func(name string, old []byte) bool {
		now := content(s, changed, name)
		return (old == nil) == (now == nil) && bytes.Equal(old, now)
	})
	return all
}

// patch returns a unified diff from the project to s with changes. It has no lines "diff --git":
// with those, `git apply` takes paths from the root of the repository, and skips all of a project
// in a subdirectory.
func patch(s *deploy.Sources, changed map[string][]byte) string {
	var out strings.Builder
	project := originals(s, changed)
	for _, name := range slices.Sorted(maps.Keys(project)) {
		old, now := project[name], content(s, changed, name)
		from, to := label("a/"+name), label("b/"+name)
		if old == nil {
			from = none
		} else if now == nil {
			to = none
		}
		out.WriteString(udiff.Unified(from, to, string(old), string(now)))
	}
	return out.String()
}

// label writes a path as git does. Without the tab, `patch` ends the name at a space.
func label(path string) string {
	switch {
	case strings.ContainsAny(path, "\"\\\t\n"):
		return strconv.Quote(path)
	case strings.Contains(path, " "):
		return path + "\t"
	}
	return path
}
