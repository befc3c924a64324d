package overlay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/ops"
)

// DefaultCopyLimit is the default size limit of a copied object, in bytes of keys and values.
const DefaultCopyLimit = 64 << 20

// fetchTime is the timeout of each request for a copy. The whole copy has none: its size is
// limited, and over a slow link it would fail each time.
const fetchTime = 30 * time.Second

// never is the due time of a copied alarm that must not fire. The object still sees the time for
// which it was set.
var never = time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC).UnixMilli()

// Fetch implements host.Fetch. It asks the cluster as `export` does, so nothing is activated or
// written there.
func (o *Overlay) Fetch(ctx context.Context, id actor.ID, store func(*host.Content) error) error {
	if id.Class == access.ClassFile || id.Class == access.ClassVault { // a session has its own
		return nil
	}
	parts, err := o.read(o.forCluster(ctx), id)
	if err != nil {
		if o.cfg.CopyFailed != nil {
			o.cfg.CopyFailed(id)
		}
		return &actor.Error{Code: actor.CodeUnreachable, Outcome: actor.DidNotRun, Object: id,
			Message: "cannot copy the object from the cluster: " + err.Error()}
	}
	for _, c := range parts {
		if c.Alarm != nil && !c.Alarm.IsFailed() && !o.cfg.Alarms {
			c.Alarm.Due = never
		}
		// Messages that never leave would hold up those that the session sends after them. No code
		// can see them, so they are left out.
		if !o.cfg.Alarms {
			c.Work.Dormant, c.Work.Messages = true, nil
		}
		if err := store(c); err != nil {
			return err
		}
	}
	return nil
}

// read returns an object as it was at one moment.
func (o *Overlay) read(ctx context.Context, id actor.ID) ([]*host.Content, error) {
	r, err := o.ops.Ring(ctx)
	if err != nil {
		return nil, err
	}

	q := ops.ExportRequest{Shard: int(r.ShardOf(id.Class, id.Key)), Class: id.Class, Key: id.Key,
		NoCode: true} // of the deployments, only what stored IDs need
	var object objectCopy
	for chunk, err := range o.ops.ExportShard(ctx, q) {
		if err != nil {
			return nil, err
		}
		if len(chunk.Failed) > 0 {
			return nil, errors.New(chunk.Failed[0].Error)
		}
		if chunk.Restart {
			object = objectCopy{}
		}
		for _, line := range chunk.Lines {
			c, err := decodeLine(line.JSON)
			if err != nil {
				return nil, err
			}
			// Older idempotency keys come last. A session needs none, and there may be millions.
			isLast := len(c.Work.Hashes) > 0
			c.Work.Hashes, c.Work.More = nil, c.Work.More && !isLast
			object.add(c)
			if object.size > o.limit {
				return nil, fmt.Errorf("it stores more than the limit of %d MiB; run `dev "+
					"--from` with a higher --copy-limit, or let --live %s send its calls to the "+
					"cluster", o.limit>>20, nameLive(id))
			} else if isLast {
				return object.parts, nil
			}
		}
	}
	return object.parts, nil
}

// decodeLine returns what a line of an export stores, without the causes of its work. With those,
// the flows that the session starts would have the idempotency keys of the cluster's own runs.
func decodeLine(line []byte) (*host.Content, error) {
	var e ops.Exported
	if err := json.Unmarshal(line, &e); err != nil {
		return nil, err
	}

	for i := range e.Schedules {
		e.Schedules[i].Cause = 0
	}
	for i := range e.Messages {
		e.Messages[i].Cause = 0
	}
	return e.Content()
}

// objectCopy collects the parts of an object.
type objectCopy struct {
	parts []*host.Content
	size  int
}

func (o *objectCopy) add(c *host.Content) {
	o.parts = append(o.parts, c)
	o.size += sizeOf(c.Items) + sizeOf(c.Pages) + sizeOf(c.NestedPages)
	for _, s := range c.Work.Schedules {
		o.size += len(s.Name) + len(s.Arg)
	}
	for _, m := range c.Work.Messages {
		o.size += len(m.To.Key) + len(m.Tag) + len(m.Arg)
	}
}

func sizeOf(entries []actor.Entry) (n int) {
	for _, e := range entries {
		n += len(e.Key) + len(hosting.SharedBytes(e.Value))
	}
	return n
}
