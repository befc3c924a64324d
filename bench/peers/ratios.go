package main

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/bench"
)

// ratios is the spread of a ratio over the rounds. It is zero if no round has both figures.
type ratios bench.Spread

// MarshalJSON writes only the median, because scripts read a number. The report has the rounds.
func (r ratios) MarshalJSON() ([]byte, error) { return json.Marshal(r.Median) }

// UnmarshalJSON reads what MarshalJSON has written.
func (r *ratios) UnmarshalJSON(b []byte) error {
	err := json.Unmarshal(b, &r.Median)
	r.Min, r.Max = r.Median, r.Median
	return err
}

// divideRounds divides each round's figure in a by that in b.
func divideRounds(a, b []float64) ratios {
	var all []float64
	for i := range min(len(a), len(b)) {
		if b[i] > 0 {
			all = append(all, a[i]/b[i])
		}
	}

	if len(all) == 0 {
		return ratios{}
	}
	return ratios{findMedian(all), slices.Min(all), slices.Max(all)}
}

// figuresOf returns one figure of each run.
func figuresOf(runs []*bench.Result, figure func(*bench.Result) float64) (all []float64) {
	for _, r := range runs {
		all = append(all, figure(r))
	}
	return all
}

// A difference counts only if all rounds agree on its direction, by enough to show in two decimals.
func (r ratios) isBelowOne() bool { return r.Max > 0 && r.Max < 0.995 }
func (r ratios) isAboveOne() bool { return r.Min > 1.005 }

const ratiosLegend = "" +
	"ratios: the median over the rounds, with their range; \"none\" means no difference,\n" +
	"  because the range includes 1\n"

func (r ratios) String() string { return r.format(r.isBelowOne() || r.isAboveOne()) }

func (r ratios) format(differs bool) string {
	switch {
	case r.Median == 0:
		return "-"
	case r.Min == r.Max: // a single round has no spread
		return fmt.Sprintf("%.2f", r.Median)
	case differs:
		return fmt.Sprintf("%.2f (%.2f to %.2f)", r.Median, r.Min, r.Max)
	}
	return fmt.Sprintf("none (%.2f, %.2f to %.2f)", r.Median, r.Min, r.Max)
}
