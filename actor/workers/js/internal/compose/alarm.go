package compose

import (
	"cmp"
	"strings"
	"time"
)

// An Alarm says for which email an object's alarm runs. It is stored, so its tags never change.
//
// An object has one alarm for all its work. If the alarm dropped the chain, a bounce that sets it
// would loop forever. If it always kept the chain, one bounce would cut off a daily digest, or the
// mail of everybody else in a shared mailbox. So it has the shortest chain of all the work that
// waits for it. Chains only grow along a loop, so the shortest one grows too, and the loop ends.
type Alarm struct {
	Cause Cause `json:"cause"`
	// Displaced is the later alarm whose place an email has taken. Its work is not due yet, and
	// must outlive the loop.
	Displaced Cause `json:"displaced"`
}

// A Cause is a time of an alarm, with its chain. Times are in Unix milliseconds.
type Cause struct {
	At        int64 `json:"at"` // 0: there is no alarm
	Chain     Chain `json:"chain"`
	Deferrals uint8 `json:"deferrals"` // of the trace that carries the chain
	Until     int64 `json:"until"`     // the latest time to which the handler passes the chain on
}

// inheritTime tells an alarm that continues or retries an email's work from a periodic one. A loop
// through a slower alarm is limited by its period, like one through a cron trigger.
const inheritTime = time.Hour

// NewCause returns the Cause of an alarm that code with a chain sets.
func NewCause(at int64, chain Chain, deferrals uint8) Cause {
	return Cause{at, chain, deferrals, at + inheritTime.Milliseconds()}
}

// Set returns the alarm after code other than its handler has set it.
func (a Alarm) Set(by Cause) Alarm {
	switch {
	case a.Cause.At == 0:
		return Alarm{Cause: by}
	case by.At < a.Cause.At:
		return Alarm{by, cmp.Or(a.Displaced, a.Cause)}
	}
	return a.Join(by.Chain).moveTo(by.At)
}

// Join returns the alarm after code with a chain has stored something, which may be work for it.
func (a Alarm) Join(c Chain) Alarm {
	if c.depth() < a.Cause.Chain.depth() {
		a.Cause.Chain = c
	}
	return a
}

// Continue returns the alarm that the handler of a sets. pending was set while the handler ran.
func (a Alarm) Continue(at int64, pending Alarm) Alarm {
	if at == pending.Cause.At {
		return pending
	}

	a = a.moveTo(at)
	if at > a.Cause.Until {
		return Alarm{Cause: Cause{At: at}}
	}
	if pending.Cause.At != 0 {
		return a.Join(pending.Cause.Chain)
	}
	return a
}

// moveTo returns the alarm at another time, at which the displaced work may be due too.
func (a Alarm) moveTo(at int64) Alarm {
	if a.Displaced.At != 0 && at >= a.Displaced.At {
		a = Alarm{Cause: a.Cause}.Join(a.Displaced.Chain)
	}
	a.Cause.At = at
	return a
}

// depth grows with each message of a loop.
func (c Chain) depth() int {
	switch {
	case c == "":
		return 0
	case c == unprompted:
		return 1
	case strings.HasPrefix(string(c), hopStart):
		return 2 + int(c[len(c)-1]-'A')
	}
	return lastHop.depth() + len(c)
}
