package backup

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// When says which point of a backup is wanted. The zero value is the newest moment.
type When struct {
	name    Name
	cluster string // how the ID of the name's cluster begins; empty for a short bookmark
	time    time.Time
	future  bool
	end     bool
	only    *ring.ShardID // nil: all shards
}

// skew is how far a time may be ahead without counting as the future. The sender's "now" must work.
const skew = time.Second

// ParseWhen parses a bookmark, a time with its zone, a duration before now, or "end". The empty
// string is the newest moment.
func ParseWhen(s string, now time.Time) (When, error) {
	s = strings.Join(strings.Fields(strings.TrimPrefix(s, "\ufeff")), " ")
	if s == "" || strings.EqualFold(s, "end") {
		return When{end: s != ""}, nil
	}
	if w, ok := parseBookmark(s); ok {
		return w, nil
	}
	if t, ok := parseTime(s); ok {
		if t.Unix() <= 0 {
			return When{}, fmt.Errorf("%.60q is too old, and looks like a time that was never "+
				"set: check where it comes from", s)
		}
		return When{time: t, future: t.After(now.Add(skew))}, nil
	}
	if d, ok := parseAgo(s); ok {
		return When{time: now.Add(-d)}, nil
	}
	if monthsPattern.MatchString(s) {
		return When{}, fmt.Errorf("%.60q is ambiguous: write minutes as 1m, and months in days, "+
			"such as 30d", s)
	}
	return When{}, fmt.Errorf("%.60q is not a restore point: want a name that `backup now` "+
		"printed, a time with its zone such as %s, or 10m for ten minutes ago",
		s, now.UTC().Format(time.RFC3339))
}

var (
	// timePattern has the year first, and a zone. Other orders of day and month are ambiguous, and
	// so are names of zones: one may only follow an offset, as Go prints it.
	timePattern = regexp.MustCompile(`^(\d{4})[-/]?(\d\d)[-/]?(\d\d)[T _]` +
		`(\d\d|\d\b):?(\d\d)(?::?(\d\d(?:[.,]\d+)?))? ?` +
		`(?:Z|UTC|GMT|([+-]\d\d)(?::?(\d\d))?(?: [A-Z]{3,5}| [+-]\d{2,4})?)(?: M=[+-][\d.]+)?$`)
	secondsPattern = regexp.MustCompile(`^@\d+(\.\d+)?$`)
	termPattern    = regexp.MustCompile(`^(\d+\.?\d*|\.\d+) ?(\pL+),? ?(?:and )?`)
	monthsPattern  = regexp.MustCompile(`\d ?(M|(?i:mo|months?))(\PL|$)`)
)

// wordyLayouts are those of date, mail, HTTP and git. They have no "MST", because Go takes the name
// of a zone that it does not know for UTC.
var wordyLayouts = []string{
	"Mon Jan 2 15:04:05 UTC 2006", "Mon Jan 2 3:04:05 PM UTC 2006", "Mon Jan 2 15:04:05 2006 -0700",
	"Mon, 2 Jan 2006 15:04:05 -0700", "Mon, 2 Jan 2006 15:04:05 GMT",
	"Mon, 2 Jan 2006 15:04:05 UTC", "Mon 2006-01-02 15:04:05 UTC",
}

// parseTime parses a time that has only one meaning.
func parseTime(s string) (time.Time, bool) {
	if secondsPattern.MatchString(s) {
		d, err := time.ParseDuration(s[1:] + "s")
		return time.Unix(0, 0).Add(d), err == nil
	}
	s = strings.ToUpper(s)
	if m := timePattern.FindStringSubmatch(s); m != nil {
		zone := "Z"
		if m[7] != "" {
			zone = fmt.Sprintf("%s:%02s", m[7], m[8])
		}
		t, err := time.Parse(time.RFC3339,
			fmt.Sprintf("%s-%s-%sT%02s:%s:%02s%s", m[1], m[2], m[3], m[4], m[5], m[6], zone))
		return t, err == nil
	}
	for _, layout := range wordyLayouts {
		if t, err := time.Parse(layout, s); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// parseAgo parses a duration such as "1d12h" or "2 hours ago".
func parseAgo(s string) (d time.Duration, ok bool) {
	if s == "0" || strings.EqualFold(s, "now") {
		return 0, true
	}
	if n := len(s) - len("ago"); n > 0 && strings.EqualFold(s[n:], "ago") {
		s = s[:n]
	}
	for s = strings.TrimLeft(s, "+- "); s != ""; ok = true {
		m := termPattern.FindStringSubmatch(s)
		if m == nil {
			return 0, false
		}
		n, err := strconv.ParseFloat(m[1], 64)
		unit := parseUnit(m[2])
		if n *= float64(unit); err != nil || unit == 0 || n >= float64(math.MaxInt64-d) {
			return 0, false
		}
		d, s = d+time.Duration(math.Round(n)), s[len(m[0]):]
	}
	return d, ok
}

// parseUnit returns 0 for an unknown unit, and for "M", which other tools take for months.
func parseUnit(s string) time.Duration {
	if s == "M" {
		return 0
	}
	switch s = strings.ToLower(s); s {
	case "w", "wk", "wks", "week", "weeks":
		return 7 * 24 * time.Hour
	case "d", "day", "days":
		return 24 * time.Hour
	case "hr", "hrs", "hour", "hours":
		return time.Hour
	case "min", "mins", "minute", "minutes":
		return time.Minute
	case "sec", "secs", "second", "seconds":
		return time.Second
	}
	d, _ := time.ParseDuration("1" + s) // 0 after an error
	return d
}

// IsEnd reports whether w is the end of the backup, which is not a restore point.
func (w When) IsEnd() bool { return w.end }

// NamesCluster reports whether w is a bookmark that has its cluster.
func (w When) NamesCluster() bool { return w.cluster != "" }
