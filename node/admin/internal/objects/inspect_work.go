package objects

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/shard"
)

// inspectWork reads what waits of an object. limit bounds each of the two lists.
func inspectWork(r shard.Reader, id actor.ID, limit int) (out ops.InspectedWork, err error) {
	if limit = cmp.Or(limit, ops.InspectDefault); limit < 1 || limit > ops.InspectMax {
		return out, fmt.Errorf("invalid limit %d: want 1 to %d", limit, ops.InspectMax)
	}
	o := work.Stored(r, id)
	if out.Held, err = o.Held(); err != nil {
		return out, err
	}
	hold, err := shard.FindHold(r.Get, id.Class, id.Key)
	if err != nil {
		return out, err
	}
	out.HeldSince, out.HeldCopy = shownTime(hold.Since), hold.Copy
	expiry, err := o.Expiry()
	if err != nil {
		return out, err
	}
	out.Expiry = shownTime(expiry)
	if out.Indexes, err = inspectIndexes(o); err != nil {
		return out, err
	}
	if err = inspectSchedules(o, limit, &out); err != nil {
		return out, err
	}
	err = inspectMessages(r, id, limit, &out)
	return out, err
}

func inspectIndexes(o work.Object) (out []ops.InspectedIndex, _ error) {
	entries, err := o.Indexes()
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		by, err := actor.Marshal(work.DecodeBy(e.By))
		if err != nil {
			return nil, err
		}
		out = append(out, ops.InspectedIndex{Index: e.Index, By: by, Value: e.Value})
	}
	return out, nil
}

func inspectSchedules(o work.Object, limit int, out *ops.InspectedWork) error {
	all, err := o.Schedules()
	if err != nil {
		return err
	}
	out.ScheduleCount = len(all)
	out.SchedulesFailing = failingFirst(all,
		func(s *work.Schedule) retry.Failure { return s.Failure })
	for _, s := range all[:min(len(all), limit)] {
		attempts := attemptsOf(s.Failure)
		attempts.Next = shownTime(s.Next())
		out.Schedules = append(out.Schedules, ops.InspectedSchedule{Name: value.Text(s.Name),
			Method: s.Method, Cron: s.When.Spec, Zone: s.When.Zone, Attempts: attempts})
	}
	return nil
}

func inspectMessages(r shard.Reader, id actor.ID, limit int, out *ops.InspectedWork) error {
	all, err := post.Heads(r, id)
	if err != nil {
		return err
	}
	out.MessageCount = len(all)
	out.MessagesFailing = failingFirst(all, func(h post.Head) retry.Failure { return h.Failure })
	blocking := map[actor.ID]string{} // by receiver; only the first message of a line can fail
	for _, h := range all[:min(len(all), limit)] {
		m, _, err := readMessage(r, h.Ref)
		if err != nil {
			return err
		}
		out.Messages = append(out.Messages, ops.InspectedMessage{ID: h.Number.String(),
			To: h.To.String(), Method: m.Method, ReplyTo: m.ReplyTo, Tag: value.Text(m.Tag),
			Behind: blocking[h.To], Attempts: attemptsOf(h.Failure)})
		if h.Failure.Tries > 0 {
			blocking[h.To] = h.Number.String()
		}
	}
	return nil
}

func readMessage(r shard.Reader, ref post.Ref) (m post.Message, found bool, _ error) {
	record, found, err := r.Get(ref.Key())
	if found {
		m, err = post.DecodeMessage(record)
	}
	return m, found, err
}

// failingFirst moves what fails to the front, the oldest failure first, and counts it. What has
// only the error of its last run comes next. The rest keeps its order.
func failingFirst[T any](all []T, failure func(T) retry.Failure) (failing int) {
	rank := func(f retry.Failure) int {
		switch {
		case f.Tries > 0:
			return 0
		case f.Error != "":
			return 1
		}
		return 2
	}
	slices.SortStableFunc(all, func(a, b T) int {
		f, g := failure(a), failure(b)
		return cmp.Or(rank(f)-rank(g), cmp.Compare(f.Since, g.Since))
	})
	for failing < len(all) && failure(all[failing]).Tries > 0 {
		failing++
	}
	return failing
}

func attemptsOf(f retry.Failure) ops.Attempts {
	if f.Tries == 0 {
		f.Since = 0 // see work.Schedule.MarkSoon
	}
	return ops.Attempts{Tries: f.Tries, Since: shownTime(f.Since), Next: shownTime(f.Retry),
		LastError: f.Error}
}

// lastShown is the last time that JSON can express: the end of the year 9999.
const lastShown = 253402300799999

// shownTime converts milliseconds since the epoch. 0 becomes the zero time.
func shownTime(millis int64) time.Time {
	if millis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(min(millis, lastShown)).UTC()
}
