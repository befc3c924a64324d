package plan

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
)

// Bucket returns a number from 0 to 99 for an object or a version key. What has a bucket below
// Split.Percent gets Split.Next. So a higher percentage moves nothing back. All processes must
// agree on the number, so the function never changes.
func Bucket(parts ...string) int {
	h := fnv.New64a()
	for _, p := range parts {
		_, _ = h.Write([]byte(p)) // a hash does not fail
		_, _ = h.Write([]byte{0})
	}
	x := h.Sum64() // keys that differ only at the end need the mixing
	x = (x ^ x>>33) * 0xff51afd7ed558ccd
	return int((x ^ x>>33) % 100)
}

// TakesNext reports whether a bucket gets the next version.
func (s Split) TakesNext(bucket int) bool { return s.Next != "" && bucket < s.Percent }

// Host returns a host as tables have it: in lower case, without a port or a final dot.
func Host(s string) string {
	if i := strings.LastIndexByte(s, ':'); i > strings.LastIndexByte(s, ']') {
		s = s[:i]
	}
	return strings.ToLower(strings.TrimSuffix(s, "."))
}

// CleanName returns the name of one host, which a user has typed, as tables have it.
func CleanName(given string) (string, error) {
	name := strings.ToLower(strings.TrimSuffix(strings.TrimSpace(given), "."))
	if !isHost(name) || name[0] == '[' {
		return "", fmt.Errorf("%.100q is not the name of a host; give one such as "+
			"ops.example.com, in ASCII (xn--), without a scheme, a port or a *", given)
	}
	return name, nil
}

func isHost(s string) bool {
	if inner, ok := strings.CutPrefix(s, "["); ok {
		return strings.TrimLeft(inner, "0123456789abcdef:.") == "]"
	}
	return len(s) <= 253 &&
		!slices.ContainsFunc(strings.Split(s, "."), func(l string) bool { return !isName(l) })
}
