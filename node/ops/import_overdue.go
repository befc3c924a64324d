package ops

import (
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"github.com/ringfence/ringfence/store/overdue"
)

// countOverdue adds the overdue work of a line to the count of its object.
func (l *Line) countOverdue(c *overdue.Count, now time.Time) {
	var e struct {
		Alarm     Alarm
		Expiry    time.Time
		Schedules []struct{ At, Next time.Time }
	}
	if l.alarm == nil && !l.fires || json.Unmarshal(l.JSON, &e) != nil {
		return // the node refuses a line that is invalid
	}
	hasPassed := func(t time.Time) bool { return !t.IsZero() && !t.After(now) }
	c.Class, _, _ = strings.Cut(l.Object, "/")
	c.Messages += l.messages
	if hasPassed(e.Alarm.At) && !e.Alarm.IsFailed() {
		c.Alarms = 1
	}
	if hasPassed(e.Expiry) {
		c.Expiries = 1
	}
	for _, s := range e.Schedules {
		if hasPassed(cmp.Or(s.Next, s.At)) {
			c.Schedules = 1
		}
	}
}

// reportOverdue passes on the count of an object that is stored. Call it with the lock held.
func (im *importer) reportOverdue(o *importedObject) {
	if im.o.Overdue != nil && o.overdue != (overdue.Count{Class: o.overdue.Class}) {
		im.o.Overdue(o.overdue)
	}
	o.overdue = overdue.Count{}
}
