package backupcmd

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/ops"
)

// An export reads one object after another. If it reads a receiver before a message has run, and
// the sender afterwards, neither has the message. Nothing in the file shows that. A queue is such a
// sender too.
var errBusy = errors.New("messages were delivered during the export, so an import of it may lose " +
	"some or run them twice; stop the callers, let messages and queues drain, and export again, " +
	"or use the backup, whose restore points are consistent")

// traffic is what the nodes say of their messages at one time.
type traffic struct {
	waiting   int
	delivered map[string]uint64 // by node, if it has delivered any
	queues    map[string]uint64 // see readQueues; nil if they cannot be read
}

// trafficTime bounds the wait for a status. An export must also work while the cluster is unwell.
const trafficTime = 5 * time.Second

// readTraffic returns nil if the status is refused or late. The export of one class can lose only
// the messages between its own objects.
func readTraffic(ctx context.Context, cl *shell.Asker, class string) *traffic {
	ctx, cancel := context.WithTimeout(ctx, trafficTime)
	defer cancel()
	s, err := cl.Status(ctx)
	if err != nil {
		return nil
	}
	t := &traffic{delivered: map[string]uint64{}}
	for _, n := range s.Nodes {
		if class != "" {
			n.MessagesWaiting, n.MessagesDelivered = 0, n.MessagesWithin[class]
		}
		t.waiting += n.MessagesWaiting
		if n.MessagesDelivered > 0 {
			t.delivered[n.ID] = n.MessagesDelivered
		}
	}
	if class == "" {
		t.queues, _ = readQueues(ctx, cl)
	}
	return t
}

// queueHead is the key of a queue's counts. Package queue has the record, but programs without
// Workers must not link it.
const queueHead = "head"

// readQueues returns how many messages each queue has settled, if it has settled any.
func readQueues(ctx context.Context, cl *shell.Asker) (map[string]uint64, error) {
	settled := map[string]uint64{}
	for q := (ops.ObjectsRequest{Class: binding.ClassQueue}); ; {
		page, err := cl.Objects(ctx, q)
		if err != nil {
			return nil, err
		}

		for _, o := range page.Objects {
			found, err := cl.Storage(ctx,
				ops.StorageRequest{Object: o.Object, Prefix: queueHead, Limit: 1})
			if err != nil {
				return nil, err
			} else if len(found.Storage) == 0 || found.Storage[0].Key != queueHead {
				continue
			}

			var head struct {
				Last  uint64 `json:"last"`
				Count uint64 `json:"count"`
			}
			if err := actor.Unmarshal(found.Storage[0].Value, &head); err != nil {
				return nil, err
			}
			if head.Last != head.Count {
				settled[o.Object] = head.Last - head.Count
			}
		}
		if q.Cursor = page.Cursor; q.Cursor == "" {
			return settled, nil
		}
	}
}

// messagesMoved reports whether messages are known to have been sent or delivered between two
// times. Those that only wait, as under a hold, are exported with their senders.
func messagesMoved(before, after *traffic) bool {
	if before == nil || after == nil {
		return false
	}
	return before.waiting != after.waiting || !maps.Equal(before.delivered, after.delivered) ||
		before.queues != nil && after.queues != nil && !maps.Equal(before.queues, after.queues)
}
