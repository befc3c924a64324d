package alarm

import (
	"encoding/binary"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// Record is an object's alarm as it is stored. Times are in milliseconds since the epoch.
type Record struct {
	Scheduled int64  // the time given to SetAlarm
	Due       int64  // the next run, as in the index: Scheduled, or later after failures
	Failures  uint8  // failed runs that count: the class's code failed
	uncounted uint32 // failed runs since then that do not count: the system failed
	backoff   uint8  // exponent of the next delay

	// Only a failed alarm has these: see SetAside.
	FailedAt int64
	Error    string
}

const (
	firstDelay    = 2000 // ms
	maxBackoff    = 9    // exponent of the longest delay, 1,024 s
	maxRetries    = 6    // after this many failures that count, the alarm has no retry left
	recordVersion = 1
	recordSize    = 1 + 8 + 8 + 1 + 4 + 1
)

func NewRecord(at int64) Record { return Record{Scheduled: at, Due: at} }

// HeldDue is the due time of an alarm that an import holds back: 9999-12-30T00:00:00Z.
const HeldDue = 253402128000000

// Hold returns the record of an alarm that is set, but does not fire. The object sees the time for
// which it was set, and may move or delete it. A failed alarm does not fire anyway, and stays as it
// is: otherwise Release would run it.
func (r Record) Hold() Record {
	if !r.IsFailed() {
		r.Due = HeldDue
	}
	return r
}

// Release undoes Hold. An alarm that had failed is retried at once.
func (r Record) Release() Record {
	r.Due = r.Scheduled
	return r
}

// HeldRange returns the range of the index that has the held alarms.
func HeldRange() (start, end []byte) {
	return shard.AlarmKey(HeldDue, "", ""), shard.AlarmKey(HeldDue+1, "", "")
}

// IsHeld reports whether Hold made the record.
func (r *Record) IsHeld() bool { return r.Due == HeldDue && r.Scheduled != HeldDue }

func (r *Record) IsRetry() bool { return r.Failures > 0 || r.uncounted > 0 }

// AfterFailure returns the record after a run that failed at now. byClass says that the class's
// code failed, which counts. jitter is in [0, 1). ok is false if no retry is left.
func (r Record) AfterFailure(now int64, byClass bool, jitter float64) (_ Record, ok bool) {
	if byClass {
		if r.Failures >= maxRetries {
			return r, false
		}
		if r.uncounted > 0 {
			r.uncounted, r.backoff = 0, 0
		}
		r.Failures++
	} else if r.uncounted++; r.uncounted == 0 {
		r.uncounted--
	}
	return r.Postpone(now, jitter), true
}

// Postpone makes the alarm due after its next delay, without counting a failure.
func (r Record) Postpone(now int64, jitter float64) Record {
	r.Due = now + delay(int(r.backoff), jitter)
	r.backoff = min(r.backoff+1, maxBackoff)
	return r
}

// AfterInterruption returns the record after a run that new code has ended at now. The alarm is due
// at once, and keeps its retries and its delay.
func (r Record) AfterInterruption(now int64) Record {
	if !r.IsRetry() {
		r.uncounted = 1
	}
	r.Due = max(now, r.Due+1) // the index must get a new entry
	return r
}

// delay returns how long to wait after failure n: 2 s · 2ⁿ, and up to a quarter more.
func delay(n int, jitter float64) int64 {
	d := int64(firstDelay) << min(n, maxBackoff)
	return d + int64(float64(d)/4*jitter)
}

func (r *Record) Encode() []byte {
	b := make([]byte, 0, recordSize)
	b = append(b, recordVersion)
	b = binary.BigEndian.AppendUint64(b, uint64(r.Scheduled))
	b = binary.BigEndian.AppendUint64(b, uint64(r.Due))
	b = append(b, r.Failures)
	b = binary.BigEndian.AppendUint32(b, r.uncounted)
	b = append(b, r.backoff)
	if r.IsFailed() {
		b = binary.BigEndian.AppendUint64(b, uint64(r.FailedAt))
		b = append(b, r.Error...)
	}
	return b
}

// DecodeRecord decodes what Encode made. ok is false for anything else.
func DecodeRecord(b []byte) (r Record, ok bool) {
	if len(b) < recordSize || b[0] != recordVersion {
		return r, false
	}
	r.Scheduled, r.Due = int64(binary.BigEndian.Uint64(b[1:])),
		int64(binary.BigEndian.Uint64(b[9:]))
	r.Failures, r.uncounted, r.backoff = b[17], binary.BigEndian.Uint32(b[18:]), b[22]
	ok = r.Scheduled > 0 && r.Due > 0 && r.Failures <= maxRetries && r.backoff <= maxBackoff

	rest := b[recordSize:]
	if !r.IsFailed() || len(rest) < 8 {
		return r, ok && !r.IsFailed() && len(rest) == 0
	}
	r.FailedAt = int64(binary.BigEndian.Uint64(rest))
	r.Error = string(rest[8:])
	return r, ok && r.FailedAt > 0
}

// RecordKey returns the key of an object's record.
func RecordKey(id actor.ID) []byte { return shard.MetaKey(id.Class, id.Key, shard.MetaAlarm) }

// Set returns the writes that store r. indexed is the time of the object's alarm in the index, or 0
// if it has none there.
func (r Record) Set(id actor.ID, indexed int64) []shard.Write {
	ws := []shard.Write{{Key: RecordKey(id), Value: r.Encode()},
		{Key: shard.AlarmKey(r.Due, id.Class, id.Key), Value: []byte{}}}
	if indexed != 0 && indexed != r.Due {
		ws = append(ws, shard.Write{Key: shard.AlarmKey(indexed, id.Class, id.Key), Delete: true})
	}
	return ws
}

// Remove returns the writes that delete an alarm. due is its time in the index.
func Remove(id actor.ID, due int64) []shard.Write {
	return []shard.Write{{Key: RecordKey(id), Delete: true},
		{Key: shard.AlarmKey(due, id.Class, id.Key), Delete: true}}
}
