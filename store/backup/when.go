package backup

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// When says which point of a backup is wanted. The zero value is the newest moment.
type When struct {
	name   Name
	time   time.Time
	future bool
	end    bool
}

// skew is how far a time may be ahead without counting as the future. The sender's "now" must work.
const skew = time.Second

// ParseWhen parses a moment's name, a time in RFC 3339, a duration before now, or "end". The empty
// string is the newest moment.
func ParseWhen(s string, now time.Time) (When, error) {
	s = strings.TrimSpace(s)
	if s == "" || strings.EqualFold(s, "end") {
		return When{end: s != ""}, nil
	}
	if n, ok := parseName(s); ok {
		return When{name: n}, nil
	}
	// RFC 3339 allows a space and lower case, and `date --rfc-3339` prints the space.
	if t, err := time.Parse(time.RFC3339, strings.ToUpper(strings.Replace(s, " ", "T",
		1))); err == nil {
		return When{time: t, future: t.After(now.Add(skew))}, nil
	}
	if d, ok := parseAgo(s); ok {
		return When{time: now.Add(-d)}, nil
	}
	return When{}, fmt.Errorf("%.60q is no moment: want a name that `backup now` printed, a time "+
		"with its zone such as %s, or 10m for ten minutes ago", s, now.UTC().Format(time.RFC3339))
}

// parseAgo parses a duration that may begin with days.
func parseAgo(s string) (d time.Duration, ok bool) {
	const day = 24 * time.Hour
	s = strings.ToLower(strings.ReplaceAll(s, " ", ""))
	s = strings.TrimSuffix(strings.TrimPrefix(s, "-"), "ago")
	if days, rest, found := strings.Cut(s, "d"); found {
		n, err := strconv.ParseFloat(days, 64)
		if err != nil || !(n >= 0 && n < math.MaxInt64/float64(day)) {
			return 0, false
		}
		if d, s = time.Duration(n*float64(day)), rest; s == "" {
			return d, true
		}
	}
	more, err := time.ParseDuration(s)
	return d + more, err == nil && more >= 0 && d+more >= 0
}
