package binding

import (
	"strings"
	"testing"
)

func TestCronExpressionsFollowCloudflare(t *testing.T) {
	for expression, want := range map[string]string{
		"0 17 * * 1":           "0 17 * * 0",
		" 10  7 * * 2-6\r":     "10 7 * * 1,2,3,4,5",
		"*/25 22-1 ? * fri-2":  "0,25,50 0,1,22,23 * * 0,1,5,6",
		"5/30 * * jul,JAN */3": "5,35 * * 1,7 0,3,6",
		"0 0 L-2 * WED":        "0 0 L-2 * 3",
		"0 0 * * L":            "0 0 * * 6",
		"0 0 29 2 *":           "0 0 29 2 *",
	} {
		if got, err := ParseCron(expression); err != nil || got != (CronTimes{Spec: want}) {
			t.Errorf("%q: got %v, %v; want %s", expression, got, err, want)
		}
	}
	for expression, want := range map[string]string{
		"@daily":       "five fields",
		"0 0 * * 0":    "where 1 is SUN",
		"0 0 LW * *":   "W and #",
		"0 0 * * 2#1":  "W and #",
		"0 0 * * 2,6L": "weekday",
		"*/0 * * * *":  "minute",
		"*/90 * * * *": "minute",
		"0 1, * * *":   "hour",
		"0 0 30 2 *":   "no such day",
	} {
		if _, err := ParseCron(expression); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v; want an error with %q", expression, err, want)
		}
	}
}
