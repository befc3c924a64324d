package overlay

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/transport"
)

const (
	maxObject = 64 << 20 // size limit of a copied object: bytes of keys and values
	fetchTime = 30 * time.Second
	askTime   = 5 * time.Second // how long a failing request is retried
	askPause  = 100 * time.Millisecond
)

// never is the due time of a copied alarm that must not fire. The object still sees the time for
// which it was set.
var never = time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC).UnixMilli()

// Fetch implements host.Fetch. It asks the cluster as `export` does, so nothing is activated or
// written there.
func (o *Overlay) Fetch(ctx context.Context, id actor.ID, store func(*host.Content) error) error {
	ctx, cancel := context.WithTimeout(ctx, fetchTime)
	defer cancel()
	parts, err := o.read(ctx, id)
	if err != nil {
		return &actor.Error{Code: actor.CodeUnreachable, Outcome: actor.DidNotRun, Object: id,
			Message: "the object cannot be copied from the cluster: " + err.Error()}
	}
	for _, c := range parts {
		if c.Alarm != nil && !o.cfg.Alarms {
			c.Alarm.Due = never
		}
		if err := store(c); err != nil {
			return err
		}
	}
	return nil
}

// read returns a consistent copy of an object. A large object takes several responses and may
// change between them, so it is read until two reads are equal.
func (o *Overlay) read(ctx context.Context, id actor.ID) ([]*host.Content, error) {
	q := admin.ExportRequest{Class: id.Class, Key: id.Key}
	body, err := msgpack.Marshal(admin.WhereRequest{Class: id.Class, Key: id.Key})
	if err != nil {
		return nil, err
	}
	answer, err := o.ask(ctx, "where", body)
	if err != nil {
		return nil, err
	}
	where, err := admin.DecodeWhere(answer)
	if err != nil {
		return nil, err
	}
	q.Shard = int(where.Shard)
	for last := ([sha256.Size]byte{}); ; {
		parts, answers, sum, err := o.readOnce(ctx, q)
		if err != nil || answers == 1 || sum == last {
			return parts, err
		}
		last = sum
	}
}

func (o *Overlay) readOnce(ctx context.Context,
	q admin.ExportRequest) (_ []*host.Content, answers int, sum [sha256.Size]byte, _ error) {
	hash, object := sha256.New(), objectCopy{}
	for more := true; more; answers++ {
		body, err := json.Marshal(&q)
		if err != nil {
			return nil, 0, sum, err
		}
		answer, err := o.ask(ctx, "export", body)
		if err != nil {
			return nil, 0, sum, err
		}
		var page admin.Export
		if err := json.Unmarshal(answer, &page); err != nil {
			return nil, 0, sum, err
		}
		for _, line := range page.Objects {
			hash.Write(line)
			var e admin.Exported
			if err := json.Unmarshal(line, &e); err != nil {
				return nil, 0, sum, err
			}
			c, err := e.Content()
			if err != nil {
				return nil, 0, sum, err
			}
			if object.add(c); object.size() > o.limit {
				return nil, 0, sum, fmt.Errorf("it has stored more than %d MiB, and no more is "+
					"copied: --live %s sends its calls to the cluster instead", o.limit>>20,
					q.Class)
			}
		}
		if more = page.Next != nil; more {
			q.After = *page.Next
		}
	}
	return object.parts, answers, [sha256.Size]byte(hash.Sum(nil)), nil
}

// objectCopy collects the parts of an object.
type objectCopy struct {
	parts                []*host.Content
	itemBytes, pageBytes int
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
}

func (o *objectCopy) size() int { return o.itemBytes + o.pageBytes }

func sizeOf(entries []actor.Entry) (n int) {
	for _, e := range entries {
		n += len(e.Key) + len(actor.SharedBytes(e.Value))
	}
	return n
}

// ask sends a request to any node of the cluster. It retries for a while, because nodes may be
// starting and shards may be moving.
func (o *Overlay) ask(ctx context.Context, name string, body []byte) ([]byte, error) {
	for began := time.Now(); ; {
		answer, err := o.client.Request(ctx, "", name, body)
		if err == nil {
			return answer, nil
		}
		refused, ok := errors.AsType[*transport.Refused](err)
		if ok && refused.Code != transport.CodeBusy || time.Since(began) > askTime {
			return nil, err
		}
		select {
		case <-time.After(askPause):
		case <-ctx.Done():
			return nil, err
		}
	}
}
