package outage

import "time"

const (
	// maxEpisode is the most that an episode counts once it has ended. So one long outage is over
	// when it ends, and only repeated ones add up.
	maxEpisode = 5 * time.Second
	// calmTime without a failure ends a series of episodes.
	calmTime = 20 * time.Second
	// repayRatio is how much working time cancels a failing time. Rare failures never add up.
	repayRatio = 10
	// memoryTime is how long a series outlasts a gap in the observations.
	memoryTime = 2 * time.Minute
)

// Clock adds up the episodes of a failure. The zero value has seen none.
type Clock struct {
	past, current time.Duration
	failedAt      time.Duration
}

// Observe records whether the span that ends now was one of failure.
func (c *Clock) Observe(now, span time.Duration, failing bool) {
	quiet := now - c.failedAt
	if quiet >= memoryTime || quiet >= calmTime && !failing {
		*c = Clock{}
	}

	if failing {
		c.current += span
		c.failedAt = now
		return
	}
	c.EndEpisode()
	c.past = max(c.past-span/repayRatio, 0)
}

// EndEpisode gives the observed thing a new chance, as after a restart.
func (c *Clock) EndEpisode() {
	c.past += min(c.current, maxEpisode)
	c.current = 0
}

// Total returns the time of failure that counts.
func (c *Clock) Total() time.Duration { return c.past + c.current }
