package assets

import (
	"math"
	"net/http"
	"strconv"
	"strings"
)

// SelectRange returns the part of a file that the header Range asks for, and the status. Several
// ranges and invalid ones get the whole file, as RFC 9110 allows.
func SelectRange(header string, size int) (from, to, status int) {
	unit, spec, _ := strings.Cut(header, "=")
	first, last, dashed := strings.Cut(strings.TrimSpace(spec), "-")
	a, hasFirst := readOffset(first)
	b, hasLast := readOffset(last)
	switch {
	case !strings.EqualFold(unit, "bytes") || !dashed || size == 0:
		return 0, size, http.StatusOK
	case first == "" && hasLast: // the last b bytes
		from, to = max(size-b, 0), size
	case hasFirst && last == "":
		from, to = a, size
	case hasFirst && hasLast && a <= b:
		from, to = a, min(b, size-1)+1
	default:
		return 0, size, http.StatusOK
	}
	if from >= size {
		return 0, 0, http.StatusRequestedRangeNotSatisfiable
	}
	return from, to, http.StatusPartialContent
}

func readOffset(text string) (n int, ok bool) {
	if text == "" || strings.Trim(text, "0123456789") != "" {
		return 0, false
	}
	n, err := strconv.Atoi(text)
	if err != nil { // only its size can be wrong
		n = math.MaxInt
	}
	return n, true
}
