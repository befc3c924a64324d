package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// ofTicket needs no authorization: a ticket shows nothing and changes nothing.
func ofTicket(body []byte) (target, error) {
	var q ops.TicketRequest
	if err := transport.DecodeBody(body, &q); err != nil {
		return target{}, err
	}
	id, err := actor.ParseID(q.Object)
	return target{object: id}, err
}

func (s *Service) ticket(_ context.Context, at place, body []byte) ([]byte, error) {
	var q ops.TicketRequest
	if err := transport.DecodeBody(body, &q); err != nil {
		return nil, err
	}
	t, err := s.cfg.Changes.Ticket(at.shard, at.object, min(q.Life, transport.MaxAttemptTimeout))
	if err != nil {
		return nil, refusal(err)
	}
	return msgpack.Marshal(t)
}

func ofChange(body []byte) (t target, err error) {
	var q ops.ChangeRequest
	if err := transport.DecodeBody(body, &q); err != nil {
		return t, err
	}
	t.object, err = actor.ParseID(q.Object)
	// After each of these, ChangeRequest.Change ignores the other fields.
	if q.RunSchedule != "" || q.RunAlarm || q.RunFailedAlarm {
		t.access = []actor.Access{{Object: t.object, Action: actor.ActionRunSchedule}}
		return t, err
	}
	if q.DropFailedAlarm {
		t.access = []actor.Access{{Object: t.object, Action: actor.ActionDrop}}
		return t, err
	}
	if q.Delete {
		t.access = append(t.access, actor.Access{Object: t.object, Action: actor.ActionDelete})
	}
	if !q.Delete || q.Line != nil {
		t.access = append(t.access, actor.Access{Object: t.object, Action: actor.ActionImport})
	}
	return t, err
}

func (s *Service) change(ctx context.Context, at place, body []byte) ([]byte, error) {
	var q ops.ChangeRequest
	if err := transport.DecodeBody(body, &q); err != nil {
		return nil, err
	}
	if q.Unserved && s.hasCode(at.object.Class) {
		return nil, fmt.Errorf("node %v serves class %s", s.cfg.Node, at.object.Class)
	}
	change, err := q.Change()
	if err != nil {
		return nil, err
	}
	if c := change.Content; c != nil && c.Alarm != nil && c.Alarm.IsFailed() {
		if err := s.checkUpgraded(); err != nil {
			return nil, transport.Refuse(transport.CodeOther,
				"cannot import a failed alarm: %v", err)
		}
	}
	if c := change.Content; c != nil && c.HasFacets {
		if err := s.checkUpgraded(); err != nil {
			return nil, transport.Refuse(transport.CodeOther, "cannot import facets: %v", err)
		}
	}
	if err := s.keepSecrets(at, change); err != nil {
		return nil, err
	}
	if outcome, is, err := s.importNames(ctx, at, change); is {
		return []byte(outcome), err
	}
	outcome, failed := s.cfg.Changes.Change(ctx, at.shard, at.object, change)
	if failed != nil {
		return nil, refusal(failed)
	}
	return []byte(outcome), nil
}

// refusal converts the host's error. Only a refusal that is not CodeBusy tells the sender that the
// change has not taken effect.
func refusal(err *actor.Error) error {
	switch {
	case err.Code == actor.CodeNotOwner, err.Code == actor.CodeStopping,
		err.Code == actor.CodeMoved:
		return errElsewhere
	case err.Retryable || err.Overloaded || err.Outcome == actor.MayHaveRun ||
		err.Code == actor.CodeDeadline || err.Code == actor.CodeCanceled:
		return transport.Refuse(transport.CodeBusy, "%v", err)
	}
	return transport.Refuse(transport.CodeOther, "%s", cmp.Or(err.Message, err.Error()))
}

// answerImport stores one line of an export, for a sender that has no ticket.
func (s *Service) answerImport(ctx context.Context, body []byte) ([]byte, error) {
	var q ops.ObjectRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	return s.changeFor(ctx, ops.ChangeRequest{Object: q.Object, Line: body})
}

// answerDelete deletes an object, for a sender that has no ticket. It refuses an R2 bucket with
// blobs: nothing would ever drop them, and they may be too many to delete within one request.
func (s *Service) answerDelete(ctx context.Context, body []byte) ([]byte, error) {
	var q ops.DeleteRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	for _, err := range ops.ListBlobs(ctx, s.ListObjects, q.Object) {
		if err != nil {
			return nil, err
		}
		return nil, fmt.Errorf("cannot delete %s: that would leave the blobs of its files behind; "+
			"run the command `delete %[1]s`, which deletes them too", q.Object)
	}
	return s.changeFor(ctx, ops.ChangeRequest{Object: q.Object, Delete: true, Unserved: q.Unserved})
}

// DeleteObject implements deploy.Objects.
func (s *Service) DeleteObject(ctx context.Context, q ops.DeleteRequest) error {
	_, err := s.changeFor(ctx,
		ops.ChangeRequest{Object: q.Object, Delete: true, Unserved: q.Unserved})
	return err
}

// changeFor gets the tickets on a sender's behalf. So the change is safe from this node to the
// owner. On the way to this node, only its withdrawal protects it.
func (s *Service) changeFor(ctx context.Context, q ops.ChangeRequest) ([]byte, error) {
	if s.cfg.Ring() == nil {
		return nil, request.ErrForming
	}
	switch err := ops.New(toOwner{s}, []string{""}, transport.MaxAttemptTimeout).Change(ctx, q); {
	case err == nil:
		return []byte("{}"), nil
	case errors.Is(err, ops.ErrNotEmpty):
		return nil, fmt.Errorf("%w: delete it first [%s]", err, q.Object)
	case errors.Is(err, ops.ErrMayHaveRun), ops.Passes(err):
		return nil, transport.Refuse(transport.CodeBusy, "%v", err)
	default:
		return nil, err
	}
}

// toOwner is an ops.Sender that passes the requests of a change to the object's owner.
type toOwner struct{ s *Service }

func (o toOwner) Request(ctx context.Context, _, name string, body []byte) ([]byte, error) {
	t, err := o.s.operations[name].target(body)
	var s ring.ShardID
	if err == nil {
		s, err = t.shardIn(o.s.cfg.Ring())
	}
	if err != nil {
		return nil, transport.Refuse(transport.CodeOther, "%v", err)
	}
	return o.s.atOwner(ctx, hereRequest{Name: name, Shard: s, Body: body}, &t)
}
