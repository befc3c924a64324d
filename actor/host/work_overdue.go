package host

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	overdueTime = time.Minute
	overdueScan = 1024 // the oldest entries of a shard's index, including held ones
	// overdueAgain is the time until the second look. An alarm may just have been set for a time
	// long past, or its hold may just have ended.
	overdueAgain = 250 * time.Millisecond
)

// Unstarted is an object whose alarm or schedule has long been due, and has not begun.
type Unstarted struct {
	Object actor.ID
	Due    time.Time
}

// Unstarted returns the oldest such object of each class that has no Backlog, the oldest first.
//
// It reads the stored index. Backlogs has only what the scheduler has queued, and so misses a
// scheduler that is paused or cannot read, and an event that never leaves its mailbox.
func (h *Host) Unstarted(ctx context.Context) (all []Unstarted, _ error) {
	first, err := h.overdueEntries()
	if len(first) == 0 && err == nil {
		return nil, nil
	}
	if err := sleep.For(ctx, overdueAgain); err != nil {
		return nil, err
	}

	second, err := h.overdueEntries()
	var lasting []alarm.Entry
	for e := range second {
		if first[e] {
			lasting = append(lasting, e)
		}
	}
	slices.SortFunc(lasting, func(a, b alarm.Entry) int {
		return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.ID.Key, b.ID.Key))
	})

	named := map[string]bool{}
	for _, e := range lasting {
		if id, _ := work.Split(e.ID); !named[id.Class] {
			named[id.Class] = true
			all = append(all, Unstarted{id, time.UnixMilli(e.At)})
		}
	}
	return all, err
}

func (h *Host) overdueEntries() (all map[alarm.Entry]bool, failure error) {
	queued := map[string]bool{}
	for _, b := range h.Backlogs() {
		if b.Kind != KindMessage {
			queued[b.Class] = true
		}
	}

	all = map[alarm.Entry]bool{}
	before := nowMilli() - overdueTime.Milliseconds()
	h.each(func(s *ownedShard) {
		if h.clock()-s.opened < overdueTime { // a new owner is still catching up
			return
		}

		due, err := s.entriesBefore(before)
		if err != nil && !leaseEnded(err) {
			failure = fmt.Errorf("shard %d: %w", s.lease.Shard(), err)
		}
		for _, e := range due {
			if !queued[e.ID.Class] && s.isUnstarted(e, before) {
				all[e] = true
			}
		}
	})
	return all, failure
}

// entriesBefore returns the first entries of the index that were due before a time.
func (s *ownedShard) entriesBefore(at int64) (due []alarm.Entry, _ error) {
	if err := s.loadWork(); err != nil { // for the holds
		return nil, err
	}

	start, _ := shard.AlarmRange()
	err := s.lease.Scan(start, shard.AlarmKey(at, "", ""), false, func(key, _ []byte) bool {
		if e, ok := work.ParseEntry(key); ok {
			due = append(due, e)
		}
		return len(due) < overdueScan
	})
	return due, err
}

// isUnstarted reports whether a due entry has had no reason to wait since a time.
func (s *ownedShard) isUnstarted(e alarm.Entry, since int64) bool {
	id, part := work.Split(e.ID)
	if part != "" && part != work.PartSchedules || s.work.holds.isHeld(id) {
		return false
	}

	s.mu.Lock()
	runs := s.firing[id] != nil || len(s.work.running[id]) > 0
	s.mu.Unlock()
	if runs {
		return false
	}

	s.h.alarmMu.Lock()
	defer s.h.alarmMu.Unlock()
	return !s.h.alarms.HasHandled(s.lease.Shard(), s.lease.Token(), e.ID, since)
}
