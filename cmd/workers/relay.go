package workers

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	relayPause = 200 * time.Millisecond // after each batch, while the next one gathers
	relayRetry = time.Second
	relayTime  = 5 * time.Second // of a request to the node that has answered last
	relayLast  = 2 * time.Second // for what is left when the gateway stops
)

// relay sends the records of a gateway to one node, and to another if that fails.
type relay struct {
	sender ops.Sender
	outbox *tail.Outbox
	node   atomic.Pointer[string] // has answered last
}

// Relay implements hook.Process.
func (p *process) Relay(ctx context.Context, s ops.Sender) {
	r := &relay{sender: s, outbox: p.outbox}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { r.watchReaders(ctx) })
	// A batch that is under way when ctx ends may finish. If it were cut off and sent again, its
	// errors could count twice.
	last, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(relayLast, cancel) })()
	for ctx.Err() == nil {
		select {
		case <-r.outbox.News():
			if _, err := r.sendBatch(last); err != nil {
				sleep.For(ctx, relayRetry)
			}
			sleep.For(ctx, relayPause)
		case <-ctx.Done():
		}
	}
	for more := true; more; {
		more, _ = r.sendBatch(last) // the gateway's log has the errors too
	}
}

// watchReaders tells the outbox whether a tail reads. Tails read from all nodes, so any one knows.
func (r *relay) watchReaders(ctx context.Context) {
	for ctx.Err() == nil {
		receipt, err := r.send(ctx, &tail.Batch{Wait: ops.TailWait, Watched: r.outbox.On()})
		if err != nil {
			sleep.For(ctx, relayRetry)
			continue
		}
		r.outbox.SetWatched(receipt.Watched)
	}
}

func (r *relay) sendBatch(ctx context.Context) (sent bool, _ error) {
	b := r.outbox.Take()
	if b == nil {
		return false, nil
	}
	_, err := r.send(ctx, b)
	if err != nil {
		r.outbox.PutBack(b)
	}
	return err == nil, err
}

func (r *relay) send(ctx context.Context, b *tail.Batch) (receipt tail.Receipt, _ error) {
	body, err := json.Marshal(b)
	if err != nil {
		return receipt, err
	}
	to := "" // the client then tries each node for a limited time
	if node := r.node.Load(); node != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, relayTime)
		defer cancel()
		to = *node
	}
	if body, err = r.sender.Request(ctx, to, ops.RequestTailAdd, body); err == nil {
		err = json.Unmarshal(body, &receipt)
	}
	if err != nil {
		r.node.Store(nil)
		return receipt, err
	}
	r.node.Store(&receipt.Node)
	return receipt, nil
}
