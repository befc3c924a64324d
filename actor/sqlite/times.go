package sqlite

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// The forms in which a time is bound, in UTC. Texts of either form sort by time. A database keeps
// its form for ever, because its rows are found by equal texts.
const (
	// shortTime is what CURRENT_TIMESTAMP writes, with a fraction if there is one.
	shortTime = "2006-01-02 15:04:05.999999999"
	// longTime is the form of databases without pagefile.ShortTimes. No new database gets it.
	longTime = "2006-01-02 15:04:05.000000000Z"
)

func timeText(t time.Time, short bool) (string, error) {
	if t = t.UTC(); t.Year() < 0 || t.Year() > 9999 {
		return "", fmt.Errorf("the time %v is not in the years 0 to 9999 in UTC, so its text "+
			"would sort wrongly", t)
	}
	if short {
		return t.Format(shortTime), nil
	}
	return t.Format(longTime), nil
}

const (
	firstSecond, lastSecond = -62167219200, 253402300799 // of the years 0 to 9999
	// The Julian days of the years 1858 to 2132. As seconds they are one day of January 1970.
	firstDay, lastDay = 2_400_000, 2_500_000
	dayOf1970         = 2440587.5
)

// toTime reads a time as SQLite's functions write it, and as bind does.
func toTime(v any) (time.Time, error) {
	switch v := v.(type) {
	case int64:
		switch {
		case v >= firstDay && v <= lastDay:
			return time.Time{}, fmt.Errorf("%d may be seconds since 1970 or a Julian day: "+
				"select it with datetime()", v)
		case v < firstSecond || v > lastSecond:
			return time.Time{}, fmt.Errorf("cannot use %d as a time in seconds since 1970: "+
				"for milliseconds, read a number and use time.UnixMilli", v)
		}
		return time.Unix(v, 0).UTC(), nil
	case float64: // SQLite's functions are exact to the millisecond
		if v >= firstDay && v <= lastDay {
			return time.UnixMilli(int64(math.Round((v - dayOf1970) * 86_400_000))).UTC(), nil
		}
		if v >= firstSecond && v <= lastSecond {
			return time.UnixMicro(int64(math.Round(v * 1e6))).UTC(), nil
		}
	case string:
		text := strings.Replace(v, "T", " ", 1)
		for _, form := range []string{shortTime, shortTime + "Z07:00", "2006-01-02 15:04",
			"2006-01-02"} {
			if t, err := time.Parse(form, text); err == nil {
				return t, nil
			}
		}
	}
	return time.Time{}, fmt.Errorf("cannot use %.40s (%T) as a time", fmt.Sprint(v), v)
}
