package stored

import (
	"bytes"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/store/shard"
)

// failedRead is how many failed alarms of each class a count reads.
const failedRead = 3

// FailedAlarms sums up the failed alarms of one class in one shard.
type FailedAlarms struct {
	Class   string
	Count   int
	Partial bool          // there are more than Count
	First   []FailedAlarm // in the order of their keys; never empty
}

// FailedAlarm is an alarm that was set aside.
type FailedAlarm struct {
	Object actor.ID
	alarm.Record
}

// CountFailedAlarms counts up to limit failed alarms of each class. It reads only their index, and
// a few of their records.
func CountFailedAlarms(r shard.Reader, limit int) (all []FailedAlarms, _ error) {
	for in := failedRange("", ""); ; {
		next, _, err := failedIn(r, in, 1)
		if err != nil || len(next) == 0 {
			return all, err
		}

		sum, err := countFailed(r, next[0].Class, limit)
		if err != nil {
			return nil, err
		}
		if len(sum.First) > 0 {
			all = append(all, sum)
		}
		in.Start = failedRange(sum.Class, "").End
	}
}

func countFailed(r shard.Reader, class string, limit int) (FailedAlarms, error) {
	sum, in := FailedAlarms{Class: class}, failedRange(class, "")
	var first []actor.ID
	err := r.Scan(in.Start, in.End, false, func(k, _ []byte) bool {
		if sum.Partial = sum.Count == limit; sum.Partial {
			return false
		}
		if sum.Count++; sum.Count <= failedRead {
			first = append(first, actor.ID{Class: class, Key: string(k[len(in.Start):])})
		}
		return true
	})
	if err != nil {
		return sum, err
	}

	for _, id := range first {
		raw, _, err := r.Get(alarm.RecordKey(id))
		if err != nil {
			return sum, err
		}
		if rec, ok := alarm.DecodeRecord(raw); ok && rec.IsFailed() { // or it has just changed
			sum.First = append(sum.First, FailedAlarm{id, rec})
		}
	}
	return sum, nil
}

// withFailedAlarms is Objects for a query with FailedAlarms.
func withFailedAlarms(r shard.Reader, q Query) (ids []actor.ID, more bool, _ error) {
	in := failedRange(q.Class, q.Prefix)
	if !q.After.IsZero() {
		next := append(shard.AlarmKey(shard.FailedDue, q.After.Class, q.After.Key), 0)
		in.Start = []byte(max(string(in.Start), string(next)))
	}
	if bytes.Compare(in.Start, in.End) < 0 {
		return failedIn(r, in, q.Limit)
	}
	return nil, false, nil
}

// failedRange returns the part of the index with the failed alarms of a class, or of all classes.
func failedRange(class, prefix string) shard.ObjectRange {
	start := shard.AlarmKey(shard.FailedDue, class, prefix)
	if class == "" {
		return shard.ObjectRange{Start: start, End: shard.AlarmKey(shard.FailedDue+1, "", "")}
	}
	return shard.PrefixRange(start)
}

func failedIn(r shard.Reader, in shard.ObjectRange,
	limit int) (ids []actor.ID, more bool, err error) {
	size := 0
	err = r.Scan(in.Start, in.End, false, func(k, _ []byte) bool {
		if more = len(ids) == limit || size > pageBytes; more {
			return false
		}
		if _, class, key, ok := shard.ParseAlarmKey(k); ok {
			ids = append(ids, actor.ID{Class: class, Key: key})
			size += len(class) + len(key)
		}
		return true
	})
	return ids, more, err
}
