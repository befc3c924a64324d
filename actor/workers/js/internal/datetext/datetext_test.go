package datetext

import (
	"math"
	"testing"
)

// TestDatesAreReadAsInWorkerd in package js compares the results with workerd's.
func FuzzParse(f *testing.F) {
	for _, text := range []string{"2024-03-05T14:07:09.5+01:00", "Tue (a (b)) 5 Mar 24 2:07 PM EST",
		"+275760-09-13", "1::2.3 GMT-1:", "\xff(", "1:2:3:4:5"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got := Parse(text)
		if !math.IsNaN(got) && (math.Abs(got) > farthest || got != math.Trunc(got)) {
			t.Errorf("%q is %v, which no Date can be", text, got)
		}
	})
}
