package js

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/compose"
)

var storageFuncs = map[string]stepFunc{
	"get":             own((*step).get),
	"put":             resetIfUnanswered(own(writing((*step).put))),
	"getMany":         own((*step).getMany),
	"delete":          own(writing((*step).delete)),
	"list":            own((*step).list),
	"keyBytes":        own((*step).keyBytes),
	"deleteAll":       own((*step).deleteAll),
	"getAlarm":        own((*step).alarm),
	"setAlarm":        own(writing((*step).setAlarm)),
	"deleteAlarm":     own((*step).deleteAlarm),
	"noteCleared":     own((*step).noteCleared),
	"transactionSync": own(writing((*step).transactionSync)),
	"rollback":        own((*step).rollback),
	"sql":             own((*step).sql),
	"takeRows":        own((*step).takeRows),
	"readRows":        own((*step).readRows),
	"closeRows":       own((*step).closeRows),
	"abort":           own((*step).abortObject),
}

var errOtherObject = engine.Throw("Error", "Cannot perform I/O on behalf of a different Durable "+
	"Object. "+
	"I/O objects (such as streams, request/response bodies, and others) created in the context "+
	"of one "+
	"Durable Object cannot be accessed from a different Durable Object in the same isolate.")

// owns refuses what belongs to another instance than that of the step. Its event does not have the
// turn.
func (s *step) owns(instance int) error {
	if s.in.object == nil || s.in.number != instance {
		return errOtherObject
	}
	return nil
}

func own(f stepFunc) stepFunc {
	return func(s *step, a engine.Args) (any, error) {
		if err := s.owns(a.Int(0)); err != nil {
			return nil, err
		}
		result, err := f(s, a[1:])
		return result, inTermsOfJS(err)
	}
}

func (s *step) storage() *actor.Storage { return s.in.object.state.Storage() }

func (s *step) alarm(engine.Args) (any, error) {
	at, ok, err := s.storage().Alarm(s.ctx)
	if !ok {
		return nil, err
	}
	return at.UnixMilli(), nil
}

func (s *step) setAlarm(a engine.Args) (any, error) {
	if s.in.object.facet != nil {
		return nil, errFacetAlarm
	}

	// As in workerd, a time in the past is stored as now.
	at := max(int64(a.Int(0)), time.Now().UnixMilli())
	if err := s.chainAlarm(at); err != nil {
		return nil, err
	}
	return nil, s.storage().SetAlarm(s.ctx, time.UnixMilli(at))
}

func (s *step) deleteAlarm(engine.Args) (any, error) {
	if err := s.storage().DeleteAlarm(s.ctx); err != nil {
		return nil, err
	}
	return nil, s.in.object.saveChain(s.ctx, compose.Alarm{})
}

var errRollback = errors.New("the callback has thrown")

// transactionSync calls back into the engine from within the transaction.
func (s *step) transactionSync(engine.Args) (any, error) {
	err := s.in.object.transact(s.ctx, false, func(context.Context, func() error) error {
		ok, err := s.in.iso.vm.Call("inTransaction")
		if err == nil && (ok != true || s.abort != nil) {
			return errRollback
		}
		return err
	})
	if errors.Is(err, errRollback) {
		return nil, nil
	}
	return nil, err
}

func (s *step) abortObject(a engine.Args) (any, error) {
	s.asksForReset = true
	s.abort = errors.New(s.in.iso.version.redactor.Replace(a.Text(0)))
	if !a.Bool(1) {
		s.abort = actor.NoAlarmRetry(s.abort)
	}
	s.in.iso.vm.Halt()
	return nil, s.abort
}
