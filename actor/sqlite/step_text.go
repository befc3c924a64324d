package sqlite

import (
	"crypto/sha256"
	"regexp"
	"slices"
	"strings"
)

const sumSize = 4

// stepSum is the start of a step's checksum. It is stored, so its form never changes.
type stepSum [sumSize]byte

func sumOf(step string) stepSum {
	sum := sha256.Sum256(essence(step))
	return stepSum(sum[:])
}

// essence returns a text without its comments and its white space.
func essence(text string) []byte {
	out := make([]byte, 0, len(text))
	var quote byte // that ends the literal or the name in which the text is
	for len(text) > 0 {
		c := text[0]
		switch {
		case quote == 0 && strings.HasPrefix(text, "--"):
			_, text, _ = strings.Cut(text, "\n")
			continue
		case quote == 0 && strings.HasPrefix(text, "/*"):
			_, text, _ = strings.Cut(text[2:], "*/")
			continue
		case quote == 0 && c == '[':
			quote = ']'
		case quote == 0 && (c == '\'' || c == '"' || c == '`'):
			quote = c
		case c == quote:
			quote = 0
		}
		text = text[1:]
		if c > ' ' {
			out = append(out, c)
		}
	}
	return out
}

// directionMark begins a part of a file of goose, dbmate or sql-migrate.
var directionMark = regexp.MustCompile(
	`(?mi)^[ \t]*--[ \t]*(?:\+goose +|migrate:|\+migrate +)(up|down)\b`)

// upOf returns a step without the parts that undo it.
func upOf(step string) (up string) {
	from, runs := 0, true
	for _, m := range directionMark.FindAllStringSubmatchIndex(step, -1) {
		if runs {
			up += step[from:m[0]]
		}
		from, runs = m[0], strings.EqualFold(step[m[2]:m[3]], "up")
	}
	if runs {
		up += step[from:]
	}
	return up
}

var onlyKeysOff = regexp.MustCompile(`(?i)^pragmaforeign_keys[=(]['"]?(off|0|false|no)['"]?\)?;?$`)

func namesForeignKeys(step string) bool {
	return strings.Contains(strings.ToLower(step), "foreign_keys")
}

// keysOffBefore reports whether step i begins with foreign keys off. A step that only turns them
// off would have no effect by itself, so it holds through the next one that names them.
func keysOffBefore(steps []string, i int) bool {
	for _, step := range slices.Backward(steps[:i]) {
		if namesForeignKeys(step) {
			return onlyKeysOff.Match(essence(step))
		}
	}
	return false
}
