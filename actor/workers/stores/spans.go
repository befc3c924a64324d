package stores

import "slices"

const (
	maxSpans = 4
	spanGap  = 60e6 // microseconds; times that are closer share a span
)

// spans is a set of times that never loses one, and may gain others. It has the first and the last
// time of each span, in order.
//
// One upper bound would be as safe. But after one caller's clock had been a year ahead, that bound
// would refuse all retries for a year.
type spans [][2]int64

func (s spans) contains(t int64) bool {
	return slices.ContainsFunc(s, func(span [2]int64) bool { return span[0] <= t && t <= span[1] })
}

// add returns the set with t, and leaves s unchanged.
func (s spans) add(t int64) spans {
	if s.contains(t) {
		return s
	}
	s = slices.Clone(s)
	i := 0
	for i < len(s) && s[i][1] < t {
		i++
	}
	switch {
	case i > 0 && t-s[i-1][1] < spanGap:
		s[i-1][1] = t
	case i < len(s) && s[i][0]-t < spanGap:
		s[i][0] = t
	default:
		s = slices.Insert(s, i, [2]int64{t, t})
	}
	if len(s) > maxSpans {
		// Only the gap right after t must stay open, because the next writes fall into it.
		join := 0
		if i == 0 {
			join = 1
		}
		s[join][1] = s[join+1][1]
		s = slices.Delete(s, join+1, join+2)
	}
	return s
}
