package host

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/tracing"
)

// This file adds what the records of package tail say about schedules and messages.

// scheduleName returns the name of the schedule that r runs, or "". The step of a flow has a name
// of its own.
func (r *run) scheduleName() string {
	if e, ok := r.kind.(*scheduleEvent); ok && r.label() == nil {
		if s := e.picked.Load(); s != nil {
			return s.Name
		}
	}
	return ""
}

// describeDelivery makes the record of a delivery that reached no object look like that of one that
// ran. Under its reserved method, the filters of a tail would miss it.
func describeDelivery(rec *tail.Record, c *Call) {
	var raw []byte
	if actor.Unmarshal(c.Arg, &raw) != nil {
		return
	}
	if all, err := post.Unpack(raw); err == nil {
		env := &all[0]
		rec.Kind, rec.Method, rec.Chain = KindMessage, env.Method, []string{env.From.String()}
		rec.Trace = tracing.Decode([]byte(env.Trace)).ID()
	}
}

// isRetried is tail.Record.Retried for an event that has failed.
func isRetried(kind string, err *actor.Error) bool {
	return kind == KindAutostart ||
		(kind == KindSchedule || kind == KindMessage) && !retry.IsResult(err)
}
