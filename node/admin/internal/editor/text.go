package editor

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/aymanbagabas/go-udiff"

	"github.com/ringfence/ringfence/node/deploy"
)

const (
	bom     = "\ufeff"
	none    = `/dev/null` // in a patch, the name of a file before it is added or after it is removed
	maxText = 1 << 20     // bytes of a file that is shown; a text area is slow with more
)

var toLF = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// plain returns text as a text area has it: without a byte-order mark, and with LF.
func plain(text string) string { return toLF.Replace(strings.TrimPrefix(text, bom)) }

func isText(in deploy.Input) bool {
	return in.Loader != "data" && len(in.Content) <= maxText && utf8.Valid(in.Content) &&
		!bytes.Contains(in.Content, []byte{0})
}

// restore returns edited in the form of old: with its byte-order mark, and with the end that each
// unchanged line had. Other lines end as most do. Otherwise a patch would change every line.
func restore(old, edited string) string {
	body, end := strings.TrimPrefix(old, bom), "\n"
	if 2*strings.Count(body, "\r\n") > strings.Count(body, "\n") {
		end = "\r\n"
	}
	var out strings.Builder
	out.WriteString(old[:len(old)-len(body)])
	at := 0 // in plain(old)
	take := func(to int) (taken string) {
		n := 0
		for ; at < to; at, n = at+1, n+1 {
			if strings.HasPrefix(body[n:], "\r\n") {
				n++
			}
		}
		taken, body = body[:n], body[n:]
		return taken
	}
	for _, e := range udiff.Lines(plain(old), plain(edited)) {
		out.WriteString(take(e.Start))
		take(e.End)
		out.WriteString(strings.ReplaceAll(e.New, "\n", end))
	}
	return out.String() + body
}

// contents returns the bytes of the files that changes really change. nil removes a file.
func contents(s *deploy.Sources, changes map[string]*string) (map[string][]byte, error) {
	changed := map[string][]byte{}
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		in, known := s.Inputs[name]
		text := changes[name]
		switch {
		case known && !in.Own:
			return nil, fmt.Errorf("cannot change %s: it belongs to a package", name)
		case !known && (!fs.ValidPath(name) || name == "." || strings.Contains(name, `\`) ||
			strings.ContainsFunc(name, unicode.IsControl)):
			return nil, fmt.Errorf("cannot add %.200q: want a path such as src/name.ts", name)
		case !isText(in) || text != nil && len(*text) > maxText:
			return nil, fmt.Errorf("cannot change %s: the editor takes only text of up to %d MiB; "+
				"change the project, and run `deploy`", name, maxText>>20)
		case text == nil && known:
			changed[name] = nil
		case text == nil:
		case !known && *text == "": // a patch cannot add an empty file
			changed[name] = []byte("\n")
		default:
			if now := restore(string(in.Content), *text); now != string(in.Content) {
				changed[name] = append([]byte{}, now...)
			}
		}
	}
	return changed, nil
}

// patch returns changes as a unified diff. It has no lines "diff --git": with those, `git apply`
// takes paths from the root of the repository, and skips all of a project in a subdirectory.
func patch(s *deploy.Sources, changed map[string][]byte) string {
	var out strings.Builder
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		in, known := s.Inputs[name]
		from, to := label("a/"+name), label("b/"+name)
		if !known {
			from = none
		} else if changed[name] == nil {
			to = none
		}
		out.WriteString(udiff.Unified(from, to, string(in.Content), string(changed[name])))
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
