package work

import (
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	// smallStep is how far the clock may step back without any time of a cron running twice.
	smallStep = 15 * 60_000
	// farRetry is further ahead than any retry, with room for clocks that differ a little.
	farRetry = 7 * 60_000
	// maxPulled bounds the schedules that one batch pulls in.
	maxPulled = 256
)

// PullIn returns writes that correct the times which only a wrong clock can have stored: those of
// retries, and the next ones of crons and intervals. Call it until there are no writes. A time
// that the object's code has chosen stays, because it may be meant.
func (o Object) PullIn(now int64) ([]shard.Write, error) {
	prefix := o.orderKey(now+farRetry, "")
	far, err := o.List(prefix, o.orderKey(never, ""), 0)
	if err != nil || len(far) == 0 {
		return nil, err
	}
	// An import that is repeated must find the object as it has left it.
	if held, err := o.Held(); held || err != nil {
		return nil, err
	}
	d := draft{o.Reader, map[string]shard.Write{}}
	o.Reader = d
	for i, pulled := 0, 0; i < len(far) && pulled < maxPulled; i++ {
		old, err := o.Schedule(string(far[i].Key[min(len(prefix), len(far[i].Key)):]))
		if err != nil {
			return nil, err
		} else if old == nil { // a reader outside of an event may see it go
			continue
		}
		s, last := old.pullIn(now)
		if s.Next() == old.Next() {
			continue
		}
		pulled++
		// It may be this clock that is wrong. Once it is corrected, the last run would look missed.
		if err = d.add(o.replace(old, &s, false)); err == nil && last != 0 {
			err = d.add(o.MarkRun(s.Name, last))
		}
		if err != nil {
			return nil, err
		}
	}
	return d.sortedWrites(), nil
}

// MarkSoon says that s, which runs once, is no further ahead than a retry: a flow's back-off, for
// example. The mark is a Failure.Since without any tries.
func (s *Schedule) MarkSoon() { s.Failure.Since = s.When.At }

// pullIn returns s with possible times. If For has moved, last is the time before the old For.
func (s Schedule) pullIn(now int64) (_ Schedule, last int64) {
	if s.When.At > now+farRetry && s.Failure == (retry.Failure{Since: s.When.At}) {
		s.When.At, s.For, s.Failure.Since = now, now, now
	}
	if s.Failure.Retry > now+farRetry {
		s.Failure.Retry, s.Failure.Since = now, min(s.Failure.Since, now)
	}
	if s.When.At != 0 || s.For <= now+smallStep {
		return s, 0
	}
	times, err := s.When.series(s.For)
	if err != nil {
		return s, 0
	}
	// The last time before For has run, if early. Unless waiting would skip another one, pulling in
	// could only repeat it: a monthly cron would bill twice after a clock was a day ahead.
	skipped := times.after(now + smallStep)
	if skipped == 0 || skipped >= s.For || times.after(skipped) >= s.For {
		return s, 0
	}
	last = times.latest(skipped, s.For-1)
	s.For, s.Failure = times.after(now), retry.Failure{Error: s.Failure.Error}
	return s, last
}
