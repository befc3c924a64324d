package actor

import (
	"context"
	"time"
)

// SetExpiry sets when the object is deleted. The zero time means never. Like Put, it is part of the
// event's batch. The last SetExpiry counts, and DeleteAll does not remove it.
//
// From that time on, no new event sees the object's data. When running events have ended, the host
// deletes everything: keys, database, alarm, schedules, index entries, state version, receipts of
// messages and idempotency keys. No code of the class runs for that, and sockets are closed without
// Closed. Messages that the object has sent still arrive. A later call finds an empty object.
func (s *Storage) SetExpiry(ctx context.Context, at time.Time) error {
	switch {
	case at.IsZero():
		return s.backend().SetExpiry(ctx, 0)
	case !at.Before(maxAlarm) || at.Year() < 1970:
		return inEvent(CodeBadArgument, "cannot set the expiry to %v: want a time between the "+
			"years "+
			"1970 and 10000, or the zero time for never", at)
	}
	return s.backend().SetExpiry(ctx, max(at.UnixMilli(), 1))
}

// Expiry returns when the object is deleted, in UTC and whole milliseconds. ok is false for never.
func (s *Storage) Expiry(ctx context.Context) (at time.Time, ok bool, err error) {
	ms, err := s.backend().Expiry(ctx)
	if err != nil || ms == 0 {
		return at, false, err
	}
	return time.UnixMilli(ms).UTC(), true, nil
}
