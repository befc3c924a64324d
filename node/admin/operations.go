package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin/internal/jsonbody"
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
func (a *Admin) allOperations() map[string]*operation {
	all := map[string]*operation{}
	for _, o := range []*operation{
		{name: "status", answer: a.answerStatusJSON},
		{name: "classes", answer: a.answerClasses},
		{name: "objects", answer: a.answerObjects},
		{name: "tail", answer: a.answerTail},
		{name: "checkup", answer: a.answerCheckup},
		{name: "health", answer: a.answerHealth},
		{name: "inspect", target: ofObject(actor.ActionInspect), run: a.inspect},
		{name: "storage", target: ofObject(actor.ActionStorage), run: a.storage},
		{name: "pages", target: ofObject(actor.ActionStorage), run: a.pages},
		{name: "tables", target: ofObject(actor.ActionStorage), run: a.tables},
		{name: "sql", target: ofQuery, run: a.sql},
		{name: "summaries", answer: a.answerSummaries},
		{name: "failing", answer: a.answerFailing},
		{name: "failed-alarms", answer: a.answerFailedAlarms},
		{name: "errors", answer: a.answerErrors},
		{name: "export", target: ofExport, run: a.export},
		{name: "call", changes: true, answer: a.answerCall},
		{name: "evict", changes: true, target: ofObject(actor.ActionEvict), run: a.evict},
		{name: "import", changes: true, answer: a.answerImport},
		{name: "delete", changes: true, answer: a.answerDelete},
		{name: "drop", changes: true, target: ofDrop, run: a.drop},
		{name: "failed-alarm-run", changes: true, answer: a.answerRunFailedAlarm},
		{name: "failed-alarm-drop", changes: true, answer: a.answerDropFailedAlarm},
		{name: "resume", changes: true, target: ofResume, run: a.resume},
		{name: "rewind", changes: true, repeatable: true, target: ofRewind, run: a.rewind},
		{name: "rewind-class", changes: true, repeatable: true, answer: a.answerClassRewind},
		{name: "rewind.owner", msgpack: true, changes: true, repeatable: true,
			target: ofShardRewind, run: a.rewindShard},
		{name: "ticket", msgpack: true, target: ofTicket, run: a.ticket},
		{name: "change", msgpack: true, changes: true, target: ofChange, run: a.change},
		{name: "workers.owner", msgpack: true, changes: true, repeatable: true, target: a.ofWorkers,
			run: a.workers},
		{name: "vault.owner", msgpack: true, changes: true, repeatable: true, target: a.ofVault,
			run: a.vault},
	} {
		all[o.name] = o
	}
	return all
}

// answer runs an operation here, or at the shard that it is about.
func (a *Admin) answer(ctx context.Context, o *operation, body []byte) ([]byte, error) {
	if o.changes && !o.msgpack && !o.repeatable {
		if err := transport.AwaitWithdrawal(ctx); err != nil {
			return nil, err
		}
	}
	if o.answer != nil {
		a.noteChange(ctx, o, new(target), body)
		return o.answer(ctx, body)
	}
	t, err := o.target(body)
	if err != nil {
		return nil, err
	}
	if access.Request(o.name) != access.Member { // those are steps of this node's own requests
		check := a.cfg.Guard.CheckRead
		if o.changes {
			check = a.cfg.Guard.CheckObject
		}
		if err := check(ctx, t.object); err != nil {
			return nil, err
		}
	}
	a.noteChange(ctx, o, &t, body)
	s, err := t.shardIn(a.cfg.Ring())
	if err != nil {
		return nil, err
	}
	q := hereRequest{Name: o.name, Shard: s, Body: body}
	if t.view != "" {
		return a.atView(ctx, t.view, &q)
	}
	return a.atOwner(ctx, q, &t)
}

func (t *target) shardIn(r *ring.Ring) (ring.ShardID, error) {
	if r != nil && !t.object.IsZero() {
		return r.ShardOf(t.object.Class, t.object.Key), nil
	}
	return ring.ShardID(t.shard), checkShard(r, t.shard)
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

func checkShard(r *ring.Ring, s int) error {
	if r == nil {
		return errForming
	}
	if s < 0 || s >= r.Shards() {
		return fmt.Errorf("there is no shard %d: the cluster has %d", s, r.Shards())
	}
	return nil
}
