package actor

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/ringfence/ringfence/actor/internal/private"
)

// AlarmInfo describes an alarm to its handler. A class handles alarms if its type has the
// method
//
//	Alarm(ctx context.Context, info AlarmInfo) error
//
// The handler runs as a separate event at the time passed to [Storage.SetAlarm]. It runs at least
// once, and never twice at once on one owner. While it runs, no alarm is set unless it calls
// SetAlarm. The alarm is removed in the handler's last batch. So a handler whose writes are durable
// does not run again.
//
// An owner that is cut off or paused may still be in the handler when the next owner runs it. Its
// writes are refused, and its context ends once it learns of that. But other systems may see both.
//
// The handler fails if it returns an error, panics, is reset, or takes longer than 15 minutes. It
// then keeps the writes that a method would keep, and runs again after 2, 4, 8, 16, 32 and 64 s,
// each up to a quarter longer. If the alarm is set or deleted meanwhile, that change wins, and the
// failed run is not retried. System failures are retried without limit. So are alarms whose handler
// could not begin because the constructor failed.
//
// After its last retry the alarm is set aside, and the object sees no alarm. It is kept until the
// object sets or deletes its alarm, or an operator runs or discards it.
type AlarmInfo struct {
	IsRetry    bool      // an earlier run for the same time has failed
	RetryCount int       // failed runs so far, without those that the system caused: at most 6
	Scheduled  time.Time // the time passed to SetAlarm, rounded up to a millisecond
}

// maxAlarm is the first time that is too late for an alarm.
var maxAlarm = time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)

// SetAlarm sets the object's only alarm and replaces any previous one. Like Put, it is part of the
// event's batch. A time in the past means now. It fails with [ErrBadArgument] if the class does not
// handle alarms (see [AlarmInfo]), or if the time is not between the years 1970 and 10000.
func (s *Storage) SetAlarm(ctx context.Context, at time.Time) error {
	ms, err := alarmTime(at)
	if err != nil {
		return err
	}
	return s.backend().SetAlarm(ctx, ms)
}

func alarmTime(at time.Time) (int64, error) {
	if at.IsZero() || !at.After(time.UnixMilli(0)) {
		return 0, inEvent(CodeBadArgument,
			"SetAlarm cannot be called with an alarm time <= 0, that is %v: want a time after "+
				"1970, or DeleteAlarm", at)
	}
	if !at.Before(maxAlarm) {
		return 0, inEvent(CodeBadArgument,
			"SetAlarm cannot be called with the alarm time %v: want one before the year 10000", at)
	}
	ms := at.UnixMilli()
	if time.UnixMilli(ms).Before(at) { // an alarm never fires early
		ms++
	}
	return ms, nil
}

// Alarm returns the time to which the object's alarm is set, even while a failed run awaits its
// retry. ok is false if no alarm is set. Inside the handler, ok is false until the handler sets a
// new alarm.
func (s *Storage) Alarm(ctx context.Context) (at time.Time, ok bool, err error) {
	ms, ok, err := s.backend().Alarm(ctx)
	if err != nil || !ok {
		return time.Time{}, false, err
	}
	return time.UnixMilli(ms).UTC(), true, nil // in UTC, so that it is the same on every node
}

// DeleteAlarm removes the object's alarm, including the pending retries of a failed alarm. Without
// an alarm it does nothing. It does not stop a running handler.
func (s *Storage) DeleteAlarm(ctx context.Context) error { return s.backend().DeleteAlarm(ctx) }

// NoAlarmRetry wraps an error so that the running alarm is discarded, and neither retried nor set
// aside. Return the result from the handler, or pass it to [State.Abort]. It returns nil for nil.
func NoAlarmRetry(reason error) error {
	if reason == nil {
		return nil
	}
	return &private.NoRetry{Reason: reason}
}

var alarmInfoType = reflect.TypeFor[AlarmInfo]()

// newAlarm checks the exported method Alarm.
func newAlarm(class string, typ reflect.Type, rm reflect.Method) (*private.Method, error) {
	f, first := rm.Type, 1
	if typ.Kind() == reflect.Interface {
		first = 0
	}
	if f.IsVariadic() || f.NumIn() != first+2 || f.In(first) != contextType ||
		f.In(first+1) != alarmInfoType || f.NumOut() != 1 || f.Out(0) != errorType {
		return nil, fmt.Errorf("class %s: the name Alarm is reserved for the alarm handler: want "+
			"Alarm(ctx context.Context, info actor.AlarmInfo) error, or another name",
			class)
	}
	return &private.Method{Name: rm.Name, Arg: alarmInfoType, Class: class, Index: rm.Index,
		Func: rm.Func}, nil
}
