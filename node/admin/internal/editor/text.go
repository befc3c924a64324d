package editor

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/aymanbagabas/go-udiff"

	"github.com/ringfence/ringfence/node/deploy"
)

const (
	bom     = "\ufeff"
	maxText = 1 << 20 // bytes of a file that is shown; a text area is slow with more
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
		case !known && wranglerFile.MatchString(name):
			return nil, fmt.Errorf("cannot add %s: change the project, and run `deploy`", name)
		case !known && text != nil && clashes(s, name):
			return nil, fmt.Errorf("cannot add %.200q: a file and a directory would have one name; "+
				"choose another", name)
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

var wranglerFile = regexp.MustCompile(`^wrangler\.(jsonc?|toml)$`)

// clashes reports whether name is a directory of the project, or lies below one of its files.
func clashes(s *deploy.Sources, name string) bool {
	for other := range s.Inputs {
		if strings.HasPrefix(other, name+"/") || strings.HasPrefix(name, other+"/") {
			return true
		}
	}
	return false
}
