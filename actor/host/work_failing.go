package host

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/host/work"
)

// Kinds of Failing.
const (
	KindSchedule    = "schedule"
	KindMessage     = "message"
	KindAutostart   = "autostart"
	KindFlow        = "flow"
	KindLimit       = "limit" // a method that fails or waits at a limit
	KindConstructor = "constructor"
)

// Failing is work that fails and is retried. No caller gets its error, so operators must.
type Failing struct {
	Object actor.ID // of a message: its sender
	Kind   string
	Name   string   // of the schedule or the flow's step, or the ID of the message
	Method string   // empty if it is not known
	To     actor.ID // the receiver of a message
	retry.Failure
	Code  actor.Code // of a schedule's last error
	Stuck bool       // no retry cures it
}

type failingKey struct {
	id         actor.ID
	kind, name string
}

type failing struct {
	method string
	code   actor.Code
	step   string // of a flow, whose key has no name
	stuck  bool   // no retry cures it
	retry.Failure
	// still reports whether the work is still stored. It is nil if recovers is always called.
	still func(work.Object) bool
	// isShown, if it is not nil, reports whether the failure is worth a report yet.
	isShown func() bool
}

// failingMost bounds what an owner remembers of a shard's failing work, messages apart.
const failingMost = 1000

// fails remembers a failure. Nothing is stored for that: a new owner learns of it at the next try.
func (s *ownedShard) fails(key failingKey, f failing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.work.failing == nil {
		s.work.failing = map[failingKey]failing{}
	}
	if _, known := s.work.failing[key]; known || len(s.work.failing) < failingMost {
		s.work.failing[key] = f
	}
}

func (s *ownedShard) recovers(key failingKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.work.failing, key)
}

// FlowFails says that the object is a run which is stuck at a step, or whose step fails. The zero
// Failure takes that back. Such a run has a schedule, unless an operator has deleted it.
func (b *instance) FlowFails(step string, f retry.Failure, stuck bool) {
	key := failingKey{id: b.id(), kind: KindFlow}
	if f.Tries == 0 {
		b.s.recovers(key)
		return
	}
	b.s.fails(key, failing{step: step, stuck: stuck, Failure: f, still: func(o work.Object) bool {
		_, scheduled, err := o.Get(o.SchedulesKey())
		return scheduled || err != nil
	}})
}

// Failing lists the work of this node's shards that has been failing for d or longer, and the
// runs that are stuck, the oldest first.
func (h *Host) Failing(d time.Duration) (all []Failing) {
	since := afterMilli() - d.Milliseconds()
	h.each(func(s *ownedShard) { all = s.appendFailing(all, since) })
	all = omitReportedConstructors(all)
	slices.SortFunc(all, func(a, b Failing) int {
		return cmp.Or(cmp.Compare(a.Since, b.Since), cmp.Compare(a.Object.Class, b.Object.Class),
			cmp.Compare(a.Object.Key, b.Object.Key), cmp.Compare(a.Name, b.Name))
	})
	return all
}

// failingRead is for how many failing messages of a shard the method is read.
const failingRead = 10

func (s *ownedShard) appendFailing(all []Failing, since int64) []Failing {
	var messages []post.Failing
	s.mu.Lock()
	others := maps.Clone(s.work.failing)
	if s.work.office != nil {
		messages = s.work.office.Failing()
	}
	s.mu.Unlock()
	messages = slices.DeleteFunc(messages, func(m post.Failing) bool { return m.Since > since })
	for i, m := range messages {
		var stored post.Message
		if i < failingRead {
			record, _, _ := s.lease.Get(m.Key())
			stored, _ = post.DecodeMessage(record)
		}
		all = append(all, Failing{Object: m.From, Kind: KindMessage, Name: m.Number.String(),
			Method: stored.Method, To: m.To, Failure: m.Failure})
	}
	for key, f := range others {
		switch {
		case f.Since > since && !f.stuck:
		case key.kind != KindLimit && s.work.holds.isHeld(key.id):
		case f.still != nil && !f.still(work.Stored(s.lease, key.id)):
			s.recovers(key)
		case f.isShown != nil && !f.isShown():
		case key.kind == KindLimit:
			all = append(all, Failing{Object: key.id, Kind: key.kind, Method: f.method,
				Failure: f.Failure})
		default:
			all = append(all, Failing{Object: key.id, Kind: key.kind, Name: cmp.Or(key.name,
				f.step), Method: f.method, Failure: f.Failure, Code: f.code, Stuck: f.stuck})
		}
	}
	return all
}

// textOf returns the text of an error without its lease, which says nothing after a move.
func textOf(err error) string {
	if e, ok := errors.AsType[*actor.Error](err); ok {
		plain := *e
		plain.Object = actor.ID{}
		return plain.Error()
	}
	return err.Error()
}
