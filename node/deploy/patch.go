package deploy

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/aymanbagabas/go-udiff"
)

// noFile is the name of a file before it is added, or after it is removed.
const noFile = "/dev/null"

// content returns a file of s with changes, or nil if there is none.
func (s *Sources) content(changed map[string][]byte, name string) []byte {
	if now, ok := changed[name]; ok {
		return now
	} else if in, ok := s.Inputs[name]; ok {
		return append([]byte{}, in.Content...)
	}
	return nil
}

// Originals returns the Project of s with changes. It keeps what earlier edits have replaced.
// Otherwise the patch would lack changes that are deployed, and the next `deploy` would lose them.
func (s *Sources) Originals(changed map[string][]byte) map[string][]byte {
	all := map[string][]byte{}
	for name := range changed {
		all[name] = s.content(nil, name)
	}
	maps.Copy(all, s.Project)
	maps.DeleteFunc(all, func(name string, old []byte) bool {
		now := s.content(changed, name)
		return (old == nil) == (now == nil) && bytes.Equal(old, now)
	})
	return all
}

// Patch returns a unified diff from the project to s with changes. It has no lines "diff --git":
// with those, `git apply` takes paths from the root of the repository, and skips all of a project
// in a subdirectory.
func (s *Sources) Patch(changed map[string][]byte) string {
	var out strings.Builder
	project := s.Originals(changed)
	for _, name := range slices.Sorted(maps.Keys(project)) {
		old, now := project[name], s.content(changed, name)
		from, to := quotePath("a/"+name), quotePath("b/"+name)
		if old == nil {
			from = noFile
		} else if now == nil {
			to = noFile
		}
		out.WriteString(udiff.Unified(from, to, string(old), string(now)))
	}
	return out.String()
}

// quotePath writes a path as git does. Without the tab, `patch` ends the name at a space.
func quotePath(path string) string {
	switch {
	case strings.ContainsAny(path, "\"\\\t\n"):
		return strconv.Quote(path)
	case strings.Contains(path, " "):
		return path + "\t"
	}
	return path
}
