package objects

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin/internal/httpport"
	"github.com/ringfence/ringfence/node/admin/internal/jsonbody"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

var encodeJSON, decodeJSON = jsonbody.Encode, jsonbody.Decode

// operation is an operator's request that any node serves.
type operation struct {
	name    string
	changes bool // false: read-only
	// msgpack: it is a step of a change with a ticket, and not served over HTTP. All others have
	// JSON in and out.
	msgpack bool
	// repeatable: it changes something only with a ticket, so it may be sent again like a read.
	repeatable bool

	// answer runs on the node that gets the request. If it is nil, the request goes to the shard
	// that target finds in it. There the application authorizes the target, and then run runs.
	answer func(context.Context, []byte) ([]byte, error)
	target func(body []byte) (target, error)
	run    func(context.Context, place, []byte) ([]byte, error)
}

// target is what a request is about.
type target struct {
	object  actor.ID // decides the shard, unless it is zero
	shard   int
	access  []actor.Access // what the application must allow; the caller is added
	copy    bool           // a copy will do if the shard has no owner
	unowned bool           // the sender knows that it has none
	view    string         // the request goes on reading this view of the object
	takes   time.Duration  // how long the owner may need, if that is more than usual
}

// allOperations returns the operations, by name. They are served both as named requests and over
// HTTP. Package access lists the rights that they require.
func (s *Service) allOperations() map[string]*operation {
	all := map[string]*operation{}
	for _, o := range []*operation{
		{name: "classes", answer: s.answerClasses},
		{name: "objects", answer: s.answerObjects},
		{name: "tail", answer: s.answerTail},
		{name: "inspect", target: ofObject(actor.ActionInspect), run: s.inspect},
		{name: "storage", target: ofObject(actor.ActionStorage), run: s.storage},
		{name: "pages", target: ofObject(actor.ActionStorage), run: s.pages},
		{name: "tables", target: ofObject(actor.ActionStorage), run: s.tables},
		{name: "sql", target: ofQuery, run: s.sql},
		{name: "summaries", answer: s.answerSummaries},
		{name: "failing", answer: s.answerFailing},
		{name: "failed-alarms", answer: s.answerFailedAlarms},
		{name: "errors", answer: s.answerErrors},
		{name: "export", target: ofExport, run: s.export},
		{name: "call", changes: true, answer: s.answerCall},
		{name: "evict", changes: true, target: ofObject(actor.ActionEvict), run: s.evict},
		{name: "import", changes: true, answer: s.answerImport},
		{name: "delete", changes: true, answer: s.answerDelete},
		{name: "drop", changes: true, target: ofDrop, run: s.drop},
		{name: "failed-alarm-run", changes: true, answer: s.answerRunFailedAlarm},
		{name: "failed-alarm-drop", changes: true, answer: s.answerDropFailedAlarm},
		{name: "resume", changes: true, target: ofResume, run: s.resume},
		{name: "rewind", changes: true, repeatable: true, target: ofRewind, run: s.rewind},
		{name: "rewind-class", changes: true, repeatable: true, answer: s.answerClassRewind},
		{name: "rewind.owner", msgpack: true, changes: true, repeatable: true,
			target: ofShardRewind, run: s.rewindShard},
		{name: "ticket", msgpack: true, target: ofTicket, run: s.ticket},
		{name: "change", msgpack: true, changes: true, target: ofChange, run: s.change},
		{name: "workers.owner", msgpack: true, changes: true, repeatable: true, target: s.ofWorkers,
			run: s.workers},
		{name: "vault.owner", msgpack: true, changes: true, repeatable: true, target: s.ofVault,
			run: s.vault},
	} {
		all[o.name] = o
	}
	return all
}

// Requests returns the handlers for requests of operators and of other nodes, by name.
func (s *Service) Requests() map[string]request.Handler {
	all := map[string]request.Handler{
		RequestArgument:      s.answerArgument,
		requestHere:          s.answerHere,
		requestObjectsHere:   s.answerObjectsHere,
		requestSummariesHere: s.answerSummariesHere,
		requestFailingHere:   s.answerFailingHere,
		requestErrorsHere:    s.answerErrorsHere,
		ops.RequestTailAdd:   s.answerTailAdd,
	}
	for name, o := range s.operations {
		all[name] = func(ctx context.Context, body []byte) ([]byte, error) {
			return s.answer(ctx, o, body)
		}
	}
	return all
}

// HTTPOperations returns the operations that the HTTP port serves, by name.
func (s *Service) HTTPOperations() map[string]httpport.Operation {
	served := map[string]httpport.Operation{}
	serve := func(o *operation, right access.Right) {
		answer := func(ctx context.Context, body []byte) ([]byte, error) {
			b, err := s.answer(ctx, o, body)
			if err != nil {
				return nil, err
			}
			return hideInResponse(s.cfg.Host.Tail().Secrets, o.name, body, b)
		}
		served[o.name] = httpport.Operation{Changes: o.changes,
			Answer: request.OverHTTP(o.name, right, answer)}
	}

	for name, o := range s.operations {
		if !o.msgpack {
			serve(o, access.Request(name))
		}
	}

	// Only HTTP serves these.
	serve(&operation{name: callAs, changes: true, answer: s.answerCallAs}, access.Change)
	serve(&operation{name: listRuns, answer: s.answerRuns}, access.Watch)
	serve(&operation{name: plainStorage, answer: s.answerPlainStorage}, access.Watch)
	return served
}

// answer runs an operation here, or at the shard that it is about.
func (s *Service) answer(ctx context.Context, o *operation, body []byte) ([]byte, error) {
	if o.changes && !o.msgpack && !o.repeatable {
		if err := transport.AwaitWithdrawal(ctx); err != nil {
			return nil, err
		}
	}
	if o.answer != nil {
		s.noteChange(ctx, o, new(target), body)
		return o.answer(ctx, body)
	}
	t, err := o.target(body)
	if err != nil {
		return nil, err
	}
	if access.Request(o.name) != access.Member { // those are steps of this node's own requests
		check := s.cfg.Guard.CheckRead
		if o.changes {
			check = s.cfg.Guard.CheckObject
		}
		if err := check(ctx, t.object); err != nil {
			return nil, err
		}
	}
	s.noteChange(ctx, o, &t, body)
	shardID, err := t.shardIn(s.cfg.Ring())
	if err != nil {
		return nil, err
	}
	q := hereRequest{Name: o.name, Shard: shardID, Body: body}
	if t.view != "" {
		return s.atView(ctx, t.view, &q)
	}
	return s.atOwner(ctx, q, &t)
}

func (t *target) shardIn(r *ring.Ring) (ring.ShardID, error) {
	if r != nil && !t.object.IsZero() {
		return r.ShardOf(t.object.Class, t.object.Key), nil
	}
	return ring.ShardID(t.shard), request.CheckShard(r, t.shard)
}

// ofObject returns the target function of a request about one object.
func ofObject(action string) func([]byte) (target, error) {
	return func(body []byte) (target, error) {
		var q struct {
			Object string `json:"object"`
			Copy   bool   `json:"copy"`
			View   string `json:"view"`
		}
		if err := decodeJSON(body, &q); err != nil {
			return target{}, err
		}
		id, err := actor.ParseID(q.Object)
		return target{object: id, access: []actor.Access{{Object: id, Action: action}},
			copy: q.Copy, view: q.View}, err
	}
}
