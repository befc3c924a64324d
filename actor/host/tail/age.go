package tail

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"time"
)

var withDays = regexp.MustCompile(`^(\d+(?:\.\d+)?)d(.*)$`)

// ParseAge is time.ParseDuration with days of 24 hours, as in 1d or 2d12h.
func ParseAge(text string) (time.Duration, error) {
	days, rest := 0.0, text
	if m := withDays.FindStringSubmatch(text); m != nil {
		days, _ = strconv.ParseFloat(m[1], 64) // one that is too large is infinite
		if rest = m[2]; rest == "" {
			rest = "0"
		}
	}
	d, err := time.ParseDuration(rest)
	if err != nil || days*24+d.Hours() >= time.Duration(math.MaxInt64).Hours() {
		return 0, fmt.Errorf("%.40q is not an age: want a number and a unit, such as 5m, 2h or 1d",
			text)
	}
	return time.Duration(days*float64(24*time.Hour)) + d, nil
}
