package alarm

// FarRetry is further ahead than any retry of an alarm, with room for clocks that differ a little.
const FarRetry = (firstDelay<<maxBackoff)*5/4 + 60_000

// PullIn corrects a retry that only a wrong clock can have put so far ahead, and reports whether
// there was one. The alarm still does not fire before the time for which it was set.
func (r Record) PullIn(now int64) (_ Record, pulled bool) {
	if !r.IsRetry() || r.IsHeld() || r.IsFailed() || r.Due <= max(r.Scheduled, now+FarRetry) {
		return r, false
	}
	r.Due = max(r.Scheduled, now)
	return r, true
}

// PullIn ends the Schedule's own waits, after the clock has stepped back to now. They would last
// as long as the step. Delivering too soon does no harm.
func (a *Schedule) PullIn(now int64) {
	for _, e := range a.recent {
		e.slowAt = min(e.slowAt, now+a.limits.Slow)
	}
	for _, w := range a.windows {
		w.scanAt, w.again = min(w.scanAt, now), min(w.again, now)
		for _, q := range w.queues {
			for len(q.late) > 0 {
				a.Resume(w.shard, w.token, q.late[0].ID)
			}
		}
		w.trim(a.limits.Window)
	}
}
