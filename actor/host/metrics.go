package host

import (
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/work"
)

type counters struct {
	started, ended, failed, refused, lost, resets, evicted, confirms, batches atomic.Uint64

	noSpace, largeEvents                                              atomic.Uint64
	alarmsFired, alarmsFailed, alarmsRetried, alarmsDropped           atomic.Uint64
	schedulesRun, schedulesFailed, expired                            atomic.Uint64
	messagesDelivered, messagesFailed, messagesDropped, unheardErrors atomic.Uint64

	mailbox refusals
}

// Metrics holds counters since the host was created, and gauges of its current state.
type Metrics struct {
	Started  uint64 // events whose code has begun
	Ended    uint64 // started events that have ended
	Failed   uint64 // ended events whose answer was an error
	Refused  uint64 // calls that were not run
	Lost     uint64 // events that ran, but whose reply could not leave because the token was lost
	Resets   uint64 // activations dropped after a panic, an Abort or a failed constructor
	NoSpace  uint64 // batches refused because the disks were short of space
	Evicted  uint64 // activations dropped because they were idle
	Confirms uint64 // confirming rounds asked for
	Batches  uint64 // batches submitted
	Large    uint64 // commits of more than a batch

	AlarmsFired   uint64 // alarms whose handler has begun
	AlarmsFailed  uint64 // alarms that failed, before or after their handler began
	AlarmsRetried uint64 // failed alarms that are retried
	AlarmsDropped uint64 // alarms that were set aside, or discarded with actor.NoAlarmRetry

	SchedulesRun      uint64 // scheduled methods that have begun
	SchedulesFailed   uint64 // runs of schedules that failed and are retried
	MessagesDelivered uint64 // messages of this node's objects that have got a result
	MessagesFailed    uint64 // deliveries of these that failed and are retried
	MessagesDropped   uint64 // messages that operators have dropped
	// UnheardErrors counts the errors with a name that nobody gets: those of schedules, and of
	// messages without ReplyTo.
	UnheardErrors uint64
	Expired       uint64 // objects that were deleted because they had expired

	Messages    int   // that wait
	Activations int64 // in memory
	Bytes       int64 // of unanswered calls
	Held        int   // replies at the output gate
	Running     int   // events that run
	Alarms      int   // alarms in memory: the nearest ones of each shard
	Timers      int   // the same for the other entries of the scheduler: schedules, retries, expiries
}

// Metrics returns the counts. It takes each shard's lock for a moment.
func (h *Host) Metrics() Metrics {
	c := &h.counts
	m := Metrics{Started: c.started.Load(), Ended: c.ended.Load(), Failed: c.failed.Load(),
		Refused: c.refused.Load(), Lost: c.lost.Load(),
		NoSpace: c.noSpace.Load(), Large: c.largeEvents.Load(),
		Resets: c.resets.Load(), Evicted: c.evicted.Load(), Confirms: c.confirms.Load(),
		Batches:     c.batches.Load(),
		AlarmsFired: c.alarmsFired.Load(), AlarmsFailed: c.alarmsFailed.Load(),
		AlarmsRetried: c.alarmsRetried.Load(), AlarmsDropped: c.alarmsDropped.Load(),
		SchedulesRun: c.schedulesRun.Load(), SchedulesFailed: c.schedulesFailed.Load(),
		MessagesDelivered: c.messagesDelivered.Load(), MessagesFailed: c.messagesFailed.Load(),
		MessagesDropped: c.messagesDropped.Load(), UnheardErrors: c.unheardErrors.Load(),
		Expired:     c.expired.Load(),
		Activations: h.live.Load(), Bytes: h.bytes.Load()}
	h.alarmMu.Lock()
	m.Alarms = h.alarms.PendingIf(func(slot actor.ID) bool {
		_, part := work.Split(slot)
		return part == ""
	})
	m.Timers = h.alarms.Pending() - m.Alarms
	h.alarmMu.Unlock()
	h.each(func(s *ownedShard) {
		s.mu.Lock()
		m.Held += s.t.Held()
		m.Running += s.t.Running()
		if o := s.work.office; o != nil {
			m.Messages += o.Len()
		}
		s.mu.Unlock()
	})
	return m
}
