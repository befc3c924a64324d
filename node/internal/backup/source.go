package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// readTime is the timeout of one read from a replica.
const readTime = 15 * time.Second

// catchUpHolds is how long after a look all followers should know its positions, in holds.
const catchUpHolds = 15

var errNoReplica = errors.New("no node that answers has a replica that has come that far")

// readers returns the nodes that may have a replica of a shard, and answered the last look. The
// owner is first, because it is never behind.
func (w *writer) readers(s ring.ShardID) (ids []ring.NodeID) {
	looks := w.survey.Load().looks
	for id, owns := range looks {
		if _, ok := owns[s]; ok {
			ids = append(ids, id)
		}
	}
	for _, rep := range w.service.cfg.Ring().Shard(s).Replicas {
		if _, ok := looks[rep.Node]; ok && !slices.Contains(ids, rep.Node) {
			ids = append(ids, rep.Node)
		}
	}
	return ids
}

// ReadLog implements backup.Source.
//
// An owner that was filled by a snapshot lacks older entries. A follower may have them, but learns
// a little later that the newest are committed. So a gap waits for the replicas that are behind.
func (w *writer) ReadLog(ctx context.Context, s ring.ShardID, from shard.Position,
	to uint64) (backup.Packed, shard.Position, error) {
	ctx = transport.WithAttemptTimeout(ctx, readTime)
	hold := w.Groups.HoldLimit()
	for end := w.survey.Load().ended.Add(catchUpHolds * hold); ; {
		late := time.Now().After(end)
		var failed error
		behind, truncated := false, false
		for _, id := range w.readers(s) {
			a, err := read[logResponse](ctx, w, id, requestLog,
				logRequest{encodePosition(s, from), to})
			if err != nil {
				failed = err // it may have the entries: that is no gap yet
			} else if !a.Behind && !a.Truncated {
				reached, err := a.Reached.decode()
				return a.Packed, reached, err
			}
			behind, truncated = behind || a.Behind, truncated || a.Truncated
		}
		switch {
		case failed != nil:
		case behind && !late && sleep.For(ctx, hold/2) == nil:
			continue
		case truncated:
			failed = backup.ErrGap
		default:
			failed = errNoReplica
		}
		return backup.Packed{}, from, failed
	}
}

// ReadPage implements backup.Source.
func (w *writer) ReadPage(ctx context.Context, s ring.ShardID, after []byte,
	atLeast uint64) (p backup.Page, err error) {
	ctx = transport.WithAttemptTimeout(ctx, readTime)
	err = errNoReplica
	for _, id := range w.readers(s) {
		if p, err = read[backup.Page](ctx, w, id, requestPage,
			pageRequest{s, after, atLeast}); err == nil {
			return p, w.Peers.Throttle(ctx, p.Packed.Raw)
		}
	}
	return p, err
}

// read asks one replica. A node that is cut off would cost readTime for each of its shards. So
// after one timeout it is left out until the next look.
func read[A any](ctx context.Context, w *writer, id ring.NodeID, name string, q any) (a A,
	_ error) {
	silent := &w.survey.Load().silent
	if why, ok := silent.Load(id); ok {
		return a, why.(error)
	}
	a, err := ask[A](ctx, w.service, w.Peers, id, name, q)
	if err == nil {
		return a, nil
	}
	_, answered := transport.Answer(err)
	err = fmt.Errorf("node %v: %w", id, err)
	if !answered && id != w.service.cfg.Node {
		silent.Store(id, err)
	}
	return a, err
}
