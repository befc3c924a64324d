package stores

import "errors"

// ClockCheck reports whether this node's clock is far from those of the other members.
// A nil ClockCheck trusts the clock.
type ClockCheck func() bool

// AllowSweep fails while the clock is far, because one that is ahead would delete live data on all
// replicas. Return the error from the schedule's method: the host corrects the time of a retry
// along with the clock, but never that of a new schedule.
func (isFar ClockCheck) AllowSweep() error {
	if isFar != nil && isFar() {
		return errors.New("cannot delete expired data: this node's clock is far from those of " +
			"the other members; correct it")
	}
	return nil
}
