package groups

import (
	"math"
	"strconv"
	"strings"
)

// Pattern is a pattern without back-references.
type Pattern struct {
	Names []string // one for each group; "" if it has none

	between []string // the text before, between and after the openings of the groups
}

// Parse finds the groups of a pattern. Classes nest if it has the flag v. ok is false if the
// groups affect the pattern's meaning: it has a back-reference, or a name is empty or ambiguous.
func Parse(pattern string, classesNest bool) (p Pattern, ok bool) {
	var (
		end, classDepth int
		leastNumber     = math.MaxInt // after a backslash; above the count of groups, it is octal
		hasNamedEscape  bool
		scopes          = scopes{open: []scope{{}}, latest: map[string]int{}}
	)
	for i := 0; i < len(pattern); i++ {
		switch c, rest := pattern[i], pattern[i+1:]; {
		case c == '\\':
			hasNamedEscape = hasNamedEscape || strings.HasPrefix(rest, "k")
			digits := rest[:len(rest)-len(strings.TrimLeft(rest, "0123456789"))]
			if n, err := strconv.Atoi(digits); err == nil && digits[0] != '0' && classDepth == 0 {
				leastNumber = min(leastNumber, n)
			}
			i++
		case c == '[' && (classDepth == 0 || classesNest):
			classDepth++
		case c == ']' && classDepth > 0:
			classDepth--
		case classDepth > 0:
		case c == '|':
			scopes.open[len(scopes.open)-1].alternative = i
		case c == ')' && len(scopes.open) > 1:
			scopes.open = scopes.open[:len(scopes.open)-1]
		case c == '(':
			if name, size, captures := opening(rest); captures {
				if size > 0 && !scopes.declare(name, i) {
					return Pattern{}, false
				}
				p.Names = append(p.Names, name)
				p.between = append(p.between, pattern[end:i])
				end = i + 1 + size
			}
			scopes.open = append(scopes.open, scope{i + 1, i + 1})
			i = max(i, end-1)
		}
	}

	p.between = append(p.between, pattern[end:])
	return p, leastNumber > len(p.Names) && !(hasNamedEscape && len(scopes.latest) > 0)
}

// opening reads the text after a parenthesis. size is that of "?<name>", if the group has a name.
func opening(rest string) (name string, size int, captures bool) {
	rest, isNamed := strings.CutPrefix(rest, "?<")
	if !isNamed {
		return "", 0, !strings.HasPrefix(rest, "?")
	}
	if strings.HasPrefix(rest, "=") || strings.HasPrefix(rest, "!") {
		return "", 0, false
	}
	name, _, isClosed := strings.Cut(rest, ">")
	if !isClosed {
		name = ""
	}
	return name, len("?<>") + len(name), true
}

// scope has the offsets at which an open group and its current alternative begin.
type scope struct{ start, alternative int }

// scopes checks that groups with the same name are in different alternatives.
type scopes struct {
	open   []scope        // the first is the whole pattern
	latest map[string]int // the offset of the latest group with each name
}

// declare reports whether a group at an offset may have a name.
func (s *scopes) declare(name string, offset int) bool {
	earlier, isTaken := s.latest[name]
	s.latest[name] = offset
	if !isTaken {
		return name != ""
	}

	common := len(s.open) - 1 // the innermost scope that contains both groups
	for s.open[common].start > earlier {
		common--
	}
	return earlier < s.open[common].alternative
}

// Capturing returns the pattern in which only the groups from first to before end capture, counted
// from 0. They have no names.
func (p Pattern) Capturing(first, end int) string {
	var b strings.Builder
	for i := range p.Names {
		b.WriteString(p.between[i])
		if first <= i && i < end {
			b.WriteString("(")
		} else {
			b.WriteString("(?:")
		}
	}
	b.WriteString(p.between[len(p.Names)])
	return b.String()
}
