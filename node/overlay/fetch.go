package overlay

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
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
	parts, err := o.read(ctx, id)
	if err != nil {
		if o.cfg.CopyFailed != nil {
			o.cfg.CopyFailed(id)
		}
		return &actor.Error{Code: actor.CodeUnreachable, Outcome: actor.DidNotRun, Object: id,
			Message: "cannot copy the object from the cluster: " + err.Error()}
	}
	for _, c := range parts {
		if c.Alarm != nil && !o.cfg.Alarms {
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

// read returns an object as it was at one moment. A node of 0.1.0 reads a large object in parts of
// different moments, so then it is read until two reads are equal, or fetchTime has passed.
func (o *Overlay) read(ctx context.Context, id actor.ID) ([]*host.Content, error) {
	r, err := o.ops.Ring(ctx)
	if err != nil {
		return nil, err
	}
	q := ops.ExportRequest{Shard: int(r.ShardOf(id.Class, id.Key)), Class: id.Class, Key: id.Key,
		HeldCopies: true, NoCode: true} // of the deployments, only what stored IDs need
	for began, last := time.Now(), []byte(nil); ; {
		object, err := o.readOnce(ctx, q)
		if err != nil {
			return nil, err
		}
		sum := object.hash.Sum(nil)
		if !object.torn || bytes.Equal(sum, last) {
			return object.parts, nil
		}
		if last != nil && time.Since(began) > fetchTime {
			return nil, errors.New("it keeps changing, and its node of 0.1.0 cannot read it " +
				"consistently; call it again while nothing writes to it")
		}
		last = sum
	}
}

func (o *Overlay) readOnce(ctx context.Context, q ops.ExportRequest) (*objectCopy, error) {
	object := &objectCopy{hash: sha256.New()}
	for chunk, err := range o.ops.ExportShard(ctx, q) {
		if err != nil {
			return nil, err
		}
		if len(chunk.Failed) > 0 {
			return nil, errors.New(chunk.Failed[0].Error)
		}
		if chunk.Restart {
			object = &objectCopy{hash: sha256.New()}
		}
		object.torn = object.torn || chunk.Torn != ""
		for _, line := range chunk.Lines {
			object.hash.Write(line.JSON)
			var e ops.Exported
			if err := json.Unmarshal(line.JSON, &e); err != nil {
				return nil, err
			}
			c, err := e.Content()
			if err != nil {
				return nil, err
			}
			object.add(c)
			if object.size() > o.limit {
				return nil, fmt.Errorf("it stores more than the limit of %d MiB; run `dev "+
					"--from` with a higher --copy-limit, or let --live %s send its calls to the "+
					"cluster", o.limit>>20, nameLive(actor.ID{Class: q.Class, Key: q.Key}))
			}
		}
	}
	return object, nil
}

// objectCopy collects the parts of an object.
type objectCopy struct {
	parts                []*host.Content
	itemBytes, pageBytes int
	hash                 hash.Hash // of the lines
	torn                 bool      // see ops.Chunk
}

// add appends a part. If the part restarts the database, add drops the earlier parts with pages.
// An export puts nothing else into those.
func (o *objectCopy) add(c *host.Content) {
	if c.NewPages {
		o.parts = slices.DeleteFunc(o.parts, func(p *host.Content) bool { return len(p.Pages) > 0 })
		o.pageBytes = 0
	}
	o.parts = append(o.parts, c)
	o.itemBytes += sizeOf(c.Items)
	o.pageBytes += sizeOf(c.Pages)
	for _, s := range c.Work.Schedules {
		o.itemBytes += len(s.Name) + len(s.Arg)
	}
	for _, m := range c.Work.Messages {
		o.itemBytes += len(m.To.Key) + len(m.Tag) + len(m.Arg)
	}
}

func (o *objectCopy) size() int { return o.itemBytes + o.pageBytes }

func sizeOf(entries []actor.Entry) (n int) {
	for _, e := range entries {
		n += len(e.Key) + len(actor.SharedBytes(e.Value))
	}
	return n
}
