package peers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

const (
	connectTime = 5 * time.Second  // for the link to come up
	chunkTime   = 30 * time.Second // for the receiver to store one chunk

	// Bounds of the backoff while the receiver is at its limit of concurrent snapshots, or lacks
	// room. It refuses the first chunk, so an attempt costs little.
	busyFirst = 100 * time.Millisecond
	busyMost  = 2 * time.Second
)

// Every chunk fits into a frame.
const _ = uint(transport.MaxBulkBody - replica.ChunkMost)

// SnapshotBytes is how many bytes of snapshots have been sent.
func (p *Peers) SnapshotBytes() uint64 { return p.sent.Load() }

// DeliveredBytes is SnapshotBytes without the chunks that failed or were refused.
func (p *Peers) DeliveredBytes() uint64 { return p.delivered.Load() }

// SendSnapshot implements replica.Network.
func (p *Peers) SendSnapshot(to ring.NodeID, src *replica.SnapshotSource, done func(error)) {
	p.wg.Go(func() {
		err := p.stream(to, src)
		done(errors.Join(err, src.Close()))
	})
}

// stream sends a snapshot. It gives up if the snapshot becomes obsolete or this node stops.
func (p *Peers) stream(to ring.NodeID, src *replica.SnapshotSource) error {
	ctx, cancel := context.WithCancelCause(src.Context())
	defer cancel(nil)
	defer context.AfterFunc(p.ctx, func() { cancel(tcp.ErrClosed) })()
	return retryBusy(ctx, func() error { return p.sendInTurn(ctx, to, src) })
}

// sendInTurn waits for a place, and sends all chunks. If the receiver is busy, it frees the place
// for snapshots to other nodes.
func (p *Peers) sendInTurn(ctx context.Context, to ring.NodeID, src *replica.SnapshotSource) error {
	release, err := p.snapshots.take(ctx, to, src.IsForVoter())
	if err != nil {
		return err
	}
	defer release()
	l := p.link(linkKey{node: to, purpose: transport.PurposeBulk})
	if l == nil {
		return tcp.ErrClosed
	}
	c, err := connected(ctx, l)
	if err != nil {
		return err
	}
	for {
		b, err := src.Next()
		if err != nil || b == nil {
			return err
		}
		if err := p.rate.wait(ctx, len(b)); err != nil {
			return err
		}
		began := time.Now()
		if err := p.sendChunk(ctx, c, b); err != nil {
			return cmp.Or(src.Postpone(), err)
		}
		p.delivered.Add(uint64(len(b)))
		src.Observe(len(b), time.Since(began))
	}
}

// retryBusy repeats send for as long as the receiver is busy, or lacks room.
func retryBusy(ctx context.Context, send func() error) error {
	for pause := busyFirst; ; pause = min(2*pause, busyMost) {
		if err := send(); transport.CodeOf(err) != transport.CodeBusy {
			return err
		}
		if sleep.For(ctx, pause/2+rand.N(pause)) != nil {
			return context.Cause(ctx)
		}
	}
}

func (p *Peers) sendChunk(ctx context.Context, c *tcp.Conn, b []byte) error {
	p.sent.Add(uint64(len(b)))
	ctx, cancel := context.WithTimeout(ctx, chunkTime)
	defer cancel()
	return c.SendChunk(ctx, b)
}

// connected waits until a link is up.
func connected(ctx context.Context, l *tcp.Link) (*tcp.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTime)
	defer cancel()
	for {
		if c := l.Conn(); c != nil {
			return c, nil
		}
		l.Kick()
		if sleep.For(ctx, 10*time.Millisecond) != nil {
			return nil, fmt.Errorf("cannot reach the peer: %w", ctx.Err())
		}
	}
}
