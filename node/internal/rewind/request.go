package rewind

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/node/internal/rewind/plan"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

const (
	ticketLife = 15 * time.Second // after the last request of its sender
	pollTime   = time.Second      // how long a response waits for the end of the rewind
)

// Answer answers a request at the owner of id, which is the object to change. Errors of the host
// are an *actor.Error or a *shard.MovedError.
func (s *Service) Answer(ctx context.Context, at ring.ShardID, id actor.ID,
	q *transport.RewindRequest) (transport.RewindResponse, error) {
	if q.Ticket == "" {
		out, err := s.prepare(ctx, at, id, q)
		if _, ofHost := err.(*actor.Error); err != nil && !ofHost {
			err = fmt.Errorf("cannot rewind %s: %w", q.Object, err)
		}
		return out, err
	}
	rec, err := plan.ParseTicket(q.Ticket)
	if err != nil {
		return transport.RewindResponse{}, err
	}
	rec.Cluster = s.cfg.Cluster()
	if q.As != "" {
		_, rec.From, _ = strings.Cut(q.Object, "/")
	}
	w, failed := s.cfg.Host.Rewinding(at, id, rec)
	if failed != nil {
		return transport.RewindResponse{}, failed
	}
	if q.Cancel {
		w.Cancel()
	}
	out, err := s.poll(ctx, id, w, rec)
	out.Object, out.Moment, out.Ticket = id.String(), rec.Moment, q.Ticket
	return out, err
}

// prepare finds the moment and gets a ticket. It changes nothing.
func (s *Service) prepare(ctx context.Context, at ring.ShardID, id actor.ID,
	q *transport.RewindRequest) (out transport.RewindResponse, _ error) {
	asked := time.Now().Add(-time.Duration(max(q.WaitedMillis, 0)) * time.Millisecond)
	if s.cfg.Backup.Bucket() == nil {
		return out, errNoBackup
	}
	moment, err := s.findMoment(ctx, q.Object, q.At, asked)
	if err != nil {
		return out, err
	}
	out = transport.RewindResponse{State: transport.RewindFound, Object: id.String(),
		Moment: moment.Bookmark, Time: moment.Time.UTC()}
	switch {
	case q.DryRun:
		return out, nil
	case s.preparing(id):
		out.State = transport.RewindWaiting
		return out, nil
	}
	t, failed := s.cfg.Host.Ticket(at, id, ticketLife)
	if failed != nil {
		return out, failed
	}
	out.Ticket = plan.Ticket(shard.Rewind{Token: t.Token, Number: t.Number, Moment: out.Moment})
	return out, nil
}

// poll begins the rewind of a valid ticket, and tells how far any is.
func (s *Service) poll(ctx context.Context, id actor.ID, w *host.Rewinding,
	rec shard.Rewind) (transport.RewindResponse, error) {
	outcome, failed := w.Judge(ticketLife)
	if failed != nil {
		return transport.RewindResponse{}, failed
	}
	j := s.find(keyOf(id, w, rec))
	switch kept, mine := w.Record(); {
	case outcome == host.Void && (j == nil || j.status().State != transport.RewindFailed):
		return transport.RewindResponse{State: transport.RewindVoid}, nil
	case j != nil:
	case mine:
		j = s.start(id, w, kept, "")
	case outcome == "":
		caller := actor.Caller(ctx)
		j = s.start(id, w, rec, cmp.Or(caller.Name, caller.Role))
	default:
		return storedResult(id, w, rec, outcome)
	}
	select {
	case <-j.done:
	case <-time.After(pollTime):
	case <-ctx.Done():
	}
	return j.status(), nil
}

// storedResult returns how a rewind has ended that this node does not remember.
//
// It reads only applied writes, and the state moves on between the reads. So the receipt comes
// first, which shows that the object was closed, and last, after the record is seen to be gone.
func storedResult(id actor.ID, w *host.Rewinding, rec shard.Rewind,
	outcome host.Outcome) (out transport.RewindResponse, _ error) {
	_, closed, err := w.Result()
	if err != nil {
		return out, err
	}
	kept, err := stored.Closed(w.Stored(), id)
	if err != nil {
		return out, err
	}
	result, remembered, err := w.Result()
	switch {
	case err != nil:
		return out, err
	case len(result) > 0:
		return out, json.Unmarshal(result, &out)
	case kept != nil && kept.Same(rec), !closed && outcome == host.Done:
		out.State = transport.RewindWaiting
	case remembered:
		out.State, out.Error = transport.RewindUnknown, host.ErrReplaced.Error()
	default:
		out.State, out.Error = transport.RewindUnknown, "the owner no longer knows how it has ended"
	}
	return out, nil
}
