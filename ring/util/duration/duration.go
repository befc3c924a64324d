package duration

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// ErrMonths refuses the unit M, which other tools use for months.
var ErrMonths = errors.New("the unit M could mean months or minutes; write days, such as 180d")

var longUnit = regexp.MustCompile(`([\d.]+)(d(?:ays?)?|w(?:eeks?)?)`)

// Parse is time.ParseDuration with days of 24 hours and weeks, as in 2d12h or "3 Weeks". It ignores
// spaces and case. Only 0 needs no unit: someone who keeps backups for 30 does not mean seconds.
func Parse(text string) (time.Duration, error) {
	if strings.Contains(text, "M") {
		return 0, ErrMonths
	}

	compact := strings.ToLower(strings.Join(strings.Fields(text), ""))
	d, err := time.ParseDuration(longUnit.ReplaceAllStringFunc(compact, inHours))
	if err != nil {
		return 0, fmt.Errorf("%.40q is not a duration: want a number and a unit, such as 5m, 2h or 1d",
			text)
	}
	return d, nil
}

// ParseOrSeconds is Parse, except that a number without a unit means seconds.
func ParseOrSeconds(text string) (time.Duration, error) {
	if n, err := strconv.ParseFloat(strings.ReplaceAll(text, " ", ""), 64); err == nil {
		text = strconv.FormatFloat(n, 'f', -1, 64) + "s"
	}
	return Parse(text)
}

// inHours converts a match of longUnit.
func inHours(part string) string {
	m := longUnit.FindStringSubmatch(part)
	days, err := strconv.ParseFloat(m[1], 64)
	if err != nil {
		return part
	}
	if m[2][0] == 'w' {
		days *= 7
	}
	return strconv.FormatFloat(24*days, 'f', -1, 64) + "h"
}
