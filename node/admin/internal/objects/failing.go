package objects

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/ops"
)

// requestFailingHere asks a node for the objects of which it remembers errors.
const requestFailingHere = "failing.here"

// Bounds of the response to "failing".
const (
	failingTime  = time.Hour
	failingMost  = 100 // objects
	failureBytes = 500 // of the text of an error
)

// failingRequest reads and authorizes a request. It shows what a tail shows, and counts as one.
func (s *Service) failingRequest(ctx context.Context, body []byte) (q ops.FailingRequest, _ error) {
	if err := decodeJSON(body, &q); err != nil {
		return q, err
	}
	if err := s.cfg.Guard.CheckClass(ctx, q.Class); err != nil {
		return q, err
	}
	return q, s.authorize(ctx, actor.ActionTail, actor.ID{Class: q.Class})
}

// answerFailing merges the lists of all nodes. An object that has moved may be in several.
func (s *Service) answerFailing(ctx context.Context, body []byte) ([]byte, error) {
	if _, err := s.failingRequest(ctx, body); err != nil {
		return nil, err
	}
	if s.members() == nil {
		return nil, request.ErrForming
	}
	var out ops.Failing
	for node, part := range askEveryone[ops.Failing](ctx, s, requestFailingHere, body,
		s.answerFailingHere) {
		if part == nil {
			out.Silent = append(out.Silent, node.String())
			continue
		}
		out.Objects, out.More = append(out.Objects, part.Objects...), out.More || part.More
	}
	for i, o := range out.Objects {
		if o.OfWorker && s.cfg.Guard.HidesIDs(ctx) {
			worker, path, _ := strings.Cut(o.Object, "/")
			out.Objects[i].Object = worker + "/" + tail.HidePathTokens(path)
			out.Objects[i].Gravest.Error = tail.FindPathTokens(path).Hide(o.Gravest.Error)
		}
	}
	slices.Sort(out.Silent)
	return encodeJSON(gravestFirst(out))
}

func (s *Service) answerFailingHere(ctx context.Context, body []byte) ([]byte, error) {
	q, err := s.failingRequest(ctx, body)
	if err != nil {
		return nil, err
	}
	var out ops.Failing
	for _, r := range s.cfg.Host.Tail().Kept(time.Now().Add(-failingTime)) {
		if r.Error == nil || q.Class != "" && r.Class != q.Class {
			continue
		}
		// A refused call may name anything.
		if id, err := actor.ParseID(r.Class + "/" + r.Key); err == nil {
			out.Objects = append(out.Objects,
				ops.FailingObject{Object: id.String(), Errors: 1, Gravest: failureOf(r),
					OfWorker: r.IsOfWorker()})
		}
	}
	return encodeJSON(gravestFirst(out))
}

func failureOf(r *tail.Record) ops.FailedEvent {
	return ops.FailedEvent{At: r.At, Kind: r.Kind, Method: cutText(r.Method, failureBytes),
		Outcome: r.Outcome, Code: r.Code, Error: cutText(*r.Error, failureBytes),
		Retried: r.Retried}
}

// gravestFirst sorts the objects, joins the entries of each, and keeps the first failingMost.
func gravestFirst(f ops.Failing) ops.Failing {
	all := f.Objects
	slices.SortFunc(all, func(a, b ops.FailingObject) int {
		return cmp.Or(gravity(b.Gravest)-gravity(a.Gravest), b.Gravest.At.Compare(a.Gravest.At),
			cmp.Compare(a.Object, b.Object))
	})
	f.Objects = []ops.FailingObject{}
	place := map[string]int{}
	for _, o := range all {
		if i, ok := place[o.Object]; ok {
			f.Objects[i].Errors += o.Errors
		} else if len(f.Objects) < failingMost {
			place[o.Object], f.Objects = len(f.Objects), append(f.Objects, o)
		} else {
			f.More = true
		}
	}
	return f
}

// gravity ranks a failure. An application may refuse calls all day, and callers make mistakes.
// Neither must hide a crash, or an error that no caller hears: that of an alarm, a schedule, a
// flow, or a message that is retried. A message's error with a name is its result, as a call's is.
func gravity(f ops.FailedEvent) int {
	is := func(codes ...actor.Code) bool {
		return slices.ContainsFunc(codes, func(c actor.Code) bool { return c.String() == f.Code })
	}
	switch {
	case is(actor.CodePanic, actor.CodeAborted, actor.CodeConstructor, actor.CodeQuarantined):
		return 2
	case f.Retried, slices.Contains([]string{"alarm", "task", "schedule", "flow"}, f.Kind):
		return 1
	case is(actor.CodeApp, actor.CodeBadArgument,
		actor.CodeUnknownClass, actor.CodeUnknownMethod, actor.CodeUnauthenticated,
		actor.CodeForbidden, actor.CodeCanceled):
		return 0
	}
	return 1
}
