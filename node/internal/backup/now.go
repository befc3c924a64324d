package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

var (
	errNoBackup = errors.New("cannot create a restore point: this node has no backup; start all " +
		"nodes with --backup URL")
	errNoWriter = transport.Refuse(transport.CodeNotSequencer,
		"no node writes the backup: the leader of the system shard is not known, "+
			"or has no --backup")
)

const (
	// The first request to the writer ends early, because that node may be cut off. Each further
	// one has twice the time, because the bucket may be slow.
	firstPatience = 4 * time.Second
	askAgain      = 100 * time.Millisecond
	// A wait ends this long before its deadline, so that the caller hears why.
	answerTime = 200 * time.Millisecond
)

// Now takes a moment, waits until it can be restored, and returns its name. The moment has all that
// was acknowledged before the call.
func (b *Service) Now(ctx context.Context) (name string, err error) {
	return b.awaitMoment(ctx, "")
}

func (b *Service) answerMoment(ctx context.Context, _ []byte) ([]byte, error) {
	name, err := b.Now(ctx)
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(momentResponse{name})
}

func (b *Service) answerFullMoment(ctx context.Context, _ Groups,
	q nowRequest) (momentResponse, error) {
	name, err := b.awaitMoment(ctx, cmp.Or(q.Full, rand.Text()))
	return momentResponse{name}, err
}

// awaitMoment is Now. See nowRequest for full.
func (b *Service) awaitMoment(ctx context.Context, full string) (name string, err error) {
	if b.cfg.Bucket == nil {
		return "", errNoBackup
	}
	ctx, cancel := beforeDeadline(ctx)
	defer cancel()
	why := error(errNoWriter)
	for patience := firstPatience; ; {
		b.mu.Lock()
		c := b.cluster
		b.mu.Unlock()
		for _, id := range b.candidates(c) {
			began := time.Now()
			a, err := b.askWriter(ctx, c.Peers, id, full, patience)
			code := transport.CodeOf(err)
			switch {
			case err == nil:
				return a.Name, nil
			case code == transport.CodeMismatch:
				return "", fmt.Errorf("cannot create a restore point: %v", err)
			case code == transport.CodeBusy:
				why = err
			case code == transport.CodeOther && why == errNoWriter && ctx.Err() == nil:
				why = fmt.Errorf("the writer on node %v: %w", id, err)
			}
			if time.Since(began) > patience/2 {
				patience = min(2*patience, transport.MaxAttemptTimeout)
				break // another node may lead by now
			}
		}
		if sleep.For(ctx, askAgain) != nil {
			return "", transport.Refuse(transport.CodeBusy, "no restore point is ready yet: %v",
				why)
		}
	}
}

func (b *Service) askWriter(ctx context.Context, p Peers, id ring.NodeID, full string,
	patience time.Duration) (momentResponse, error) {
	ctx, cancel := context.WithTimeout(transport.WithAttemptTimeout(ctx, patience), patience)
	defer cancel()
	end, _ := ctx.Deadline()
	name := requestNow
	if full != "" {
		name = requestFull
	}
	return ask[momentResponse](ctx, b, p, id, name,
		nowRequest{time.Until(end).Milliseconds(), full})
}

func beforeDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if d, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, lessAnswerTime(time.Until(d)))
	}
	return context.WithCancel(ctx)
}

func lessAnswerTime(d time.Duration) time.Duration { return d - min(answerTime, d/10) }

// candidates returns the nodes that may run the writer.
func (b *Service) candidates(c *Cluster) (ids []ring.NodeID) {
	r := b.cfg.Ring()
	if c == nil || r == nil {
		return nil
	}
	if h, ok := c.Groups.Hint(ring.SystemGroup); ok && h.Node != 0 {
		return []ring.NodeID{h.Node}
	}
	a, _ := r.Group(ring.SystemGroup)
	for _, rep := range a.Replicas {
		ids = append(ids, rep.Node)
	}
	return ids
}

// wish is a request for a moment.
type wish struct {
	gone <-chan struct{} // closed when nobody waits any more
	name chan string     // has room for the answer
	full string          // see nowRequest
}

// beginFulls begins the full backups that are newly wished for.
func (w *writer) beginFulls() {
	const remembered = 64
	for _, x := range w.early {
		if x.full != "" && !slices.Contains(w.fulls, x.full) {
			w.fulls = append(w.fulls[max(len(w.fulls)-remembered, 0):], x.full)
			w.files.Full()
			w.log.Info("a full backup begins")
		}
	}
}

// answerNow waits for a moment of this node's writer.
func (b *Service) answerNow(ctx context.Context, _ Groups, q nowRequest) (momentResponse, error) {
	b.mu.Lock()
	w, foreign := b.writer, b.status.Foreign
	b.mu.Unlock()
	if w == nil {
		return momentResponse{}, errNoWriter
	} else if foreign != "" {
		return momentResponse{}, transport.Refuse(transport.CodeMismatch, "%s", foreign)
	}
	ctx, cancel := context.WithTimeout(ctx, lessAnswerTime(time.Duration(q.Wait)*time.Millisecond))
	defer cancel()
	if q.Full != "" {
		w.fullWishes.Add(1)
		defer w.fullWishes.Add(-1)
	}
	mine := wish{ctx.Done(), make(chan string, 1), q.Full}
	for wishes := w.wishes; ; {
		select {
		case wishes <- mine:
			wishes = nil
		case name := <-mine.name:
			return momentResponse{name}, nil
		case <-w.ended:
			return momentResponse{}, errNoWriter
		case <-ctx.Done():
			why := b.Status().Stuck
			if why == "" {
				why = "the writer has not finished its round; the bucket may be slow"
			}
			return momentResponse{}, transport.Refuse(transport.CodeBusy, "%s", why)
		}
	}
}
