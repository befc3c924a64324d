package pending

import (
	"slices"
	"time"
)

const (
	// HoldTime is the longest time for which events wait for an instance of older code to end.
	HoldTime = 5 * time.Second
	// GraceTime is for the promises and streams of an immediate update that no event waits for.
	GraceTime = 30 * time.Second

	// leastPatience is the age up to which work always counts as short.
	leastPatience = 250 * time.Millisecond
	// restFactor is how much longer events go unhindered than one has waited in vain.
	restFactor = 9
)

// Action is what becomes of an instance of older code, and of an event that has come for it.
type Action uint8

const (
	Serve   Action = iota // the instance goes on, and runs the event
	Hold                  // the instance goes on, and the event waits
	Replace               // the instance ends
)

// Update is the replacement of an instance by newer code. The zero value has not begun.
type Update struct {
	since  time.Time
	until  time.Time // the end of a deferred update; zero for an immediate one
	waited time.Time // when the first event began to wait for an immediate one

	oldest   time.Time     // when the oldest work began, at the last decision
	patience time.Duration // see holdForShortWork
	held     time.Time     // since when an event waits for short work; zero if none does
	gaveUp   time.Time     // when one has last waited in vain
	rests    time.Time     // until when none waits for that reason
}

// Note notes that the instance is outdated, and the delay of the latest deployment. A later
// deployment never gives it more time. Otherwise frequent ones would keep the oldest code running.
func (u *Update) Note(now time.Time, delay time.Duration) {
	until := now.Add(delay)
	switch {
	case delay == 0 && (u.since.IsZero() || u.IsDeferred()):
		*u = Update{since: now}
	case u.since.IsZero():
		*u = Update{since: now, until: until, patience: leastPatience}
	case u.IsDeferred() && until.Before(u.until):
		u.until = until
	}
}

// IsDeferred reports whether the update waits for the instance to be idle.
func (u *Update) IsDeferred() bool { return !u.until.IsZero() }

// Left returns how long the update is still deferred, or at most 0.
func (u *Update) Left(now time.Time) time.Duration { return u.until.Sub(now) }

// Age returns for how long the instance has been outdated.
func (u *Update) Age(now time.Time) time.Duration { return now.Sub(u.since) }

// IsPastGrace reports whether the grace period is over: the delay of a deferred update, or
// GraceTime for an immediate one.
func (u *Update) IsPastGrace(now time.Time) bool {
	if u.IsDeferred() {
		return u.Left(now) <= 0
	}
	return !u.since.IsZero() && u.Age(now) >= GraceTime
}

// ServesBeside reports whether w alone lets Decide say Serve, whatever other work there is. It
// goes by the greatest patience, because only Decide can learn that work is short.
func (u *Update) ServesBeside(now time.Time, w Work, asked bool) bool {
	return now.Before(u.until) &&
		(!asked || u.held.IsZero() && (w.isLong(HoldTime) || now.Sub(w.Began) > HoldTime))
}

func (w Work) isLong(patience time.Duration) bool {
	return w.Endless || w.Kind == Listener || !w.Awaited && w.Due.Sub(w.Began) > patience
}

// Decide decides for an instance that has this work. asked says that an event has come. After Hold,
// call it again when the work changes, and at the latest at until.
func (u *Update) Decide(now time.Time, all []Work, asked bool) (_ Action, until time.Time) {
	switch {
	case len(all) == 0:
		return Replace, now
	case !u.IsDeferred():
		return u.decideImmediate(now, all, asked)
	case !now.Before(u.until):
		return u.decideOverdue(now, all)
	case asked:
		return u.holdForShortWork(now, all)
	}
	return Serve, now
}

// decideImmediate counts HoldTime from the first event that has waited. Otherwise callers with
// short deadlines would never get the new code.
func (u *Update) decideImmediate(now time.Time, all []Work, asked bool) (Action, time.Time) {
	var kinds Kind
	for _, w := range all {
		kinds |= w.Kind
	}
	until := u.since.Add(GraceTime)
	if asked {
		if u.waited.IsZero() {
			u.waited = now
		}
		until = u.waited.Add(HoldTime)
	} else if kinds&Handler != 0 { // it delays nobody
		return Serve, now
	}
	if kinds&Declared != 0 && now.Before(until) {
		return Hold, until
	}
	return Replace, now
}

// decideOverdue gives young work the time that an immediate update would give it. Otherwise one
// endless stream would make the short calls fail that happen to run at the end of the delay.
func (u *Update) decideOverdue(now time.Time, all []Work) (Action, time.Time) {
	for _, w := range all {
		until := w.Began.Add(HoldTime)
		if last := u.until.Add(HoldTime); until.After(last) {
			until = last
		}
		if w.Kind&Declared != 0 && now.Before(until) {
			return Hold, until
		}
	}
	return Replace, now
}

// holdForShortWork lets the event wait if all work is about to end. An object whose short calls
// overlap is never idle, and would otherwise keep the old code for the whole delay.
//
// Work is short while it is not much older than other work has become. So beside one long call an
// event waits for a moment at most, and calls of seconds are waited for once one has ended.
//
// The work may need the very event that waits, as a long poll does. So a wait in vain is followed
// by a rest, and the work that it has prolonged sets no example. Otherwise such an object would
// crawl for the whole delay.
func (u *Update) holdForShortWork(now time.Time, all []Work) (Action, time.Time) {
	oldest := now
	for _, w := range all {
		if w.Began.Before(oldest) {
			oldest = w.Began
		}
	}
	if lived := now.Sub(u.oldest); oldest.After(u.oldest) && lived <= HoldTime &&
		u.oldest.After(u.gaveUp) {
		u.patience = max(u.patience, min(lived*3/2, HoldTime))
	}
	u.oldest = oldest
	long := slices.ContainsFunc(all, func(w Work) bool { return w.isLong(u.patience) })
	if until := oldest.Add(u.patience); !long && now.Before(until) && !now.Before(u.rests) {
		if u.held.IsZero() {
			u.held = now
		}
		return Hold, until
	}
	if !u.held.IsZero() {
		u.rests = now.Add(restFactor * min(now.Sub(u.held), u.patience))
		u.held, u.gaveUp = time.Time{}, now
	}
	return Serve, now
}
