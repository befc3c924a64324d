package duration

import (
	"testing"
	"time"
)

const day = 24 * time.Hour

func TestDurationsAsPeopleTypeThem(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "0d": 0, "90m": 90 * time.Minute, "1m 30s": 90 * time.Second, "-5s": -5 * time.Second,
		"1d": day, "1.5d": 36 * time.Hour, "2d12h": 60 * time.Hour, "36H": 36 * time.Hour,
		"1day": day, " 30 Days\r": 30 * day, "2w": 14 * day, "3 weeks": 21 * day,
	} {
		for _, parse := range []func(string) (time.Duration, error){Parse, ParseOrSeconds} {
			if got, err := parse(text); got != want || err != nil {
				t.Errorf("%q: got %v, %v, want %v", text, got, err, want)
			}
		}
	}

	for _, text := range []string{"", "d", "1.2.3d", "1y", "6M", "1month", "9999999d", "9e99", "NaN",
		"inf", "1,5h"} {
		if got, err := ParseOrSeconds(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}

func TestANumberMeansSecondsOnlyOnRequest(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"30": 30 * time.Second, " 0.5 ": time.Second / 2, "1e3": 1000 * time.Second,
	} {
		if got, err := ParseOrSeconds(text); got != want || err != nil {
			t.Errorf("%q: got %v, %v, want %v", text, got, err, want)
		}
		if got, err := Parse(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}
