package backupcmd

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// An export reads one object after another. If it reads a receiver before a message has run, and
// the sender afterwards, neither has the message. Nothing in the file shows that.
var errBusy = errors.New("messages were delivered during the export, so an import of it may lose " +
	"some or run them twice; stop the callers, let the messages arrive, and export again, or use " +
	"the backup, whose restore points are consistent")

// traffic is what the nodes say of their messages at one time.
type traffic struct {
	waiting   int
	delivered map[string]uint64 // by node, if it has delivered any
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
	return t
}

// messagesMoved reports whether messages are known to have been sent or delivered between two
// times. Those that only wait, as under a hold, are exported with their senders.
func messagesMoved(before, after *traffic) bool {
	return before != nil && after != nil &&
		(before.waiting != after.waiting || !maps.Equal(before.delivered, after.delivered))
}
