package pulse

import "time"

const (
	firstCalm  = 10 * time.Second  // without signs, until a sick node is well
	mostCalm   = 160 * time.Second // the same after many relapses
	forgetTime = 10 * time.Minute  // of health, after which a sickness is no relapse

	// relief is how much more a good moment weighs than a bad one. A few quick answers among slow
	// ones then only delay the verdict, while occasional slow ones never add up to it.
	relief = 3
)

// symptom turns the signs of single moments into a verdict that does not flap.
type symptom struct {
	patience time.Duration // the score at which it is confirmed
	score    time.Duration

	confirmed bool
	calm      time.Duration // how long it must be absent this time
	ends      time.Duration // when the verdict ends, or has ended
}

// observe notes whether the sign was present during the last step of time.
func (s *symptom) observe(now, step time.Duration, present bool) {
	if present {
		s.score = min(s.score+step, s.patience)
	} else {
		s.score = max(s.score-relief*step, 0)
	}
	if !s.confirmed && s.score == s.patience {
		if now-s.ends >= forgetTime {
			s.calm = 0
		}
		s.confirmed, s.calm = true, min(max(2*s.calm, firstCalm), mostCalm)
	}
	if s.confirmed && s.isLikely() {
		s.ends = now + s.calm
	}
	s.confirmed = s.confirmed && now < s.ends
}

// isLikely reports whether the sign has lately been more than a hiccup.
func (s *symptom) isLikely() bool { return s.score >= s.patience/2 }
