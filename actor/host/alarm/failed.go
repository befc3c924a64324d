package alarm

import (
	"cmp"

	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/store/shard"
)

// SetAside returns the record of an alarm that has failed for good at now. Its object sees no
// alarm, and it does not fire. It keeps the place of the object's alarm, so whatever replaces,
// deletes or copies an alarm does the same to it.
//
// 0.7.0 cannot read such a record, so none may be stored until all members are upgraded.
func (r Record) SetAside(now int64, failure string) Record {
	r.Due = shard.FailedDue
	r.uncounted = 0
	r.FailedAt = now
	r.Error = retry.Cut(cmp.Or(failure, "an error without a message"))
	return r
}

// IsFailed reports whether SetAside made the record.
func (r *Record) IsFailed() bool { return r.Due == shard.FailedDue }

// Revive makes a failed alarm due at now. It keeps its time and its count of failures, so an alarm
// without retries is set aside again if that run fails.
func (r Record) Revive(now int64) Record {
	r.Due = now
	r.FailedAt = 0
	r.Error = ""
	return r
}
