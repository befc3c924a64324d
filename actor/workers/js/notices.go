package js

import (
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// A notice says that code has used an unsupported feature, or an option that is ignored. Code often
// catches the exception, and then the notice is the only trace.
type notice struct {
	kind  string   // the text without its quoted values
	place string   // of the first use; empty if the stack has no frame of the project
	texts []string // those that were logged
}

// Limits of the notices of a version. Visitors may choose the quoted values, such as the name of a
// charset, so one kind must not use up the room of the others. Beyond maxNotices, further
// unsupported APIs still throw, but are not reported.
const (
	maxNotices     = 64
	maxNoticeTexts = 4
	maxNoticeRunes = 300
)

var (
	quotedValues = regexp.MustCompile(`"(.*"|.*)`)
	framePlace   = regexp.MustCompile(`(?m)^    at (?:.*?\()?(.+:\d+:\d+)\)?$`)
)

// notice logs a text with its stack, unless an isolate of this version has logged it before.
func (iso *isolate) notice(a engine.Args) (any, error) {
	v := iso.version
	text := v.cleanNotice(a.Text(0))
	entry := v.stacks.after(text, a.Text(1))
	if iso.rt.addNotice(v, text, v.cleanNotice(findOwnFrame(entry))) {
		iso.write(slog.LevelWarn, entry)
	}
	return nil, nil
}

// cleanNotice returns one short line. It redacts first: a secret that is cut would not be found.
func (v *version) cleanNotice(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, fmt.Sprintf("%.*s", maxNoticeRunes, v.redactor.Replace(text)))
}

// findOwnFrame returns the first position of a mapped stack outside the stand-ins of unenv, or "".
func findOwnFrame(stack string) string {
	for _, m := range framePlace.FindAllStringSubmatch(stack, -1) {
		if !strings.Contains(m[1], "node_modules/unenv/") {
			return m[1]
		}
	}
	return ""
}

// addNotice reports whether the text is new and within the limits.
func (rt *Runtime) addNotice(v *version, text, place string) bool {
	kind := quotedValues.ReplaceAllString(text, `"…"`)
	rt.mu.Lock()
	defer rt.mu.Unlock()
	i := slices.IndexFunc(v.notices, func(n notice) bool { return n.kind == kind })
	if i < 0 {
		if i = len(v.notices); i == maxNotices {
			return false
		}
		v.notices = append(v.notices, notice{kind: kind, place: place})
	}
	n := &v.notices[i]
	if len(n.texts) == maxNoticeTexts || slices.Contains(n.texts, text) {
		return false
	}
	n.texts = append(n.texts, text)
	return true
}

// listNotices describes the notices of the running versions. Call it with the lock held.
func (rt *Runtime) listNotices() (all []string) {
	for _, v := range rt.versions {
		if v.loaded != nil || !rt.isKept(v) {
			continue
		}
		for _, n := range v.notices {
			where := "Worker " + v.Worker
			if n.place != "" {
				where += " at " + n.place
			}
			all = append(all, where+": "+n.kind)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
