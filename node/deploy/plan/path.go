package plan

import (
	"strconv"
	"strings"
)

// isEscaped reports whether a URL parser escapes a byte in a path. Such a byte and its escape are
// the same to every reader.
func isEscaped(c byte) bool {
	return c <= ' ' || c >= 0x7f || strings.IndexByte("\"<>^`{}", c) >= 0
}

// unescape decodes the escapes of those bytes for which wanted is true.
func unescape(path string, wanted func(byte) bool) string {
	if !strings.Contains(path, "%") {
		return path
	}
	out := make([]byte, 0, len(path))
	for i := 0; i < len(path); i++ {
		c := path[i]
		if c == '%' && i+3 <= len(path) {
			if n, err := strconv.ParseUint(path[i+1:i+3], 16, 8); err == nil && wanted(byte(n)) {
				c, i = byte(n), i+2
			}
		}
		out = append(out, c)
	}
	return string(out)
}

// loosen returns a path as its most lenient reader sees it, but leaves its segments of dots.
func loosen(path string) string {
	path = unescape(strings.TrimRight(path, " "), func(byte) bool { return true })
	path = strings.ReplaceAll(path, `\`, "/")
	for strings.Contains(path, "//") {
		path = strings.ReplaceAll(path, "//", "/")
	}
	return path
}

// hasDots reports whether a path has the segment . or ..
func hasDots(path string) bool {
	return strings.Contains(path, "/./") || strings.Contains(path, "/../") ||
		strings.HasSuffix(path, "/.") || strings.HasSuffix(path, "/..")
}
