package backup

import "time"

// limitHold bounds a hold: calls wait that long if the writer dies between mark and lift.
func limitHold(hold, usual time.Duration) time.Duration {
	return max(usual, min(hold, 8*usual, 2*time.Second))
}

// nextHold returns the limit for the next try, after one in which every owner answered and replies
// were held for held. A hold must cover a round trip to the farthest owner, or no try ever counts.
func nextHold(hold, usual, held time.Duration, counted bool) time.Duration {
	switch {
	case !counted && held > hold/2:
		hold *= 2
	case counted && held < hold/4:
		hold /= 2
	}
	return limitHold(hold, usual)
}
