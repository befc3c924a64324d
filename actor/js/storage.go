package js

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/engine"
	"github.com/ringfence/ringfence/actor/js/internal/value"
	"github.com/ringfence/ringfence/actor/js/program"
)

var storageFuncs = map[string]stepFunc{
	"get":       own((*step).get),
	"put":       resetIfUnanswered(own(writing((*step).put))),
	"getMany":   own((*step).getMany),
	"delete":    own(writing((*step).delete)),
	"list":      own((*step).list),
	"deleteAll": own((*step).deleteAll),
	"getAlarm":  own((*step).alarm),
	"setAlarm":  own(writing((*step).setAlarm)),
	"deleteAlarm": own(func(s *step, _ engine.Args) (any, error) {
		return nil,
			s.storage().DeleteAlarm(s.ctx)
	}),
	"noteCleared":     own((*step).noteCleared),
	"transactionSync": own(writing((*step).transactionSync)),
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

func (s *step) get(a engine.Args) (any, error) {
	found, raw, err := s.read(a.Text(0))
	if err == nil {
		s.noteRead(a.Text(0), raw)
	}
	return found, err
}

// read returns a key's value in a list, or nil if there is none.
func (s *step) read(key string) (found any, raw actor.Raw, _ error) {
	if ok, err := s.storage().Get(s.ctx, key, &raw); !ok || err != nil {
		return nil, nil, err
	}
	tree, err := decodeStored(raw)
	return []any{tree}, raw, err
}

// getManyBytes is the size after which getMany leaves the other keys to its next call.
const getManyBytes = 1 << 20

// getMany returns the results of get for the first keys of a list, at least for one.
func (s *step) getMany(a engine.Args) (any, error) {
	var all []any
	for keys, size := a.List(0), 0; len(all) < len(keys) && size < getManyBytes; {
		found, raw, err := s.read(keys.Text(len(all)))
		if err != nil {
			return nil, err
		}
		all, size = append(all, found), size+len(raw)
	}
	return all, nil
}

func decodeStored(raw actor.Raw) (any, error) {
	if len(raw) == 0 { // stands for nil
		return nil, nil
	}
	return value.Decode(raw)
}

func (s *step) put(a engine.Args) (any, error) {
	var opts []actor.PutOption
	if a.Bool(0) {
		opts = append(opts, actor.Unconfirmed())
	}
	pairs := a.List(1)
	var entries map[string]any
	for i := 0; i+1 < len(pairs); i += 2 {
		b, err := value.Encode(pairs[i+1])
		if err != nil {
			return nil, err
		}
		if len(pairs) == 2 {
			return nil, s.storage().Put(s.ctx, pairs.Text(0), actor.Raw(b), opts...)
		}
		if entries == nil {
			entries = make(map[string]any, len(pairs)/2)
		}
		entries[pairs.Text(i)] = actor.Raw(b)
	}
	return nil, s.storage().PutMany(s.ctx, entries, opts...)
}

func (s *step) delete(a engine.Args) (any, error) {
	existed := 0
	for keys := texts(a.List(0)); len(keys) > 0; {
		some := keys[:min(len(keys), actor.MaxKeysPerCall)]
		n, err := s.storage().Delete(s.ctx, some...)
		if err != nil {
			return nil, err
		}
		existed, keys = existed+n, keys[len(some):]
	}
	return existed, nil
}

// list returns keys and values in turn.
func (s *step) list(a engine.Args) (any, error) {
	end := a.Text(1)
	if end == "" && s.in.object.dataKey != "" {
		end = program.OldIDKey
	}
	entries, err := s.storage().List(s.ctx, actor.ListOptions{Start: a.Text(0), End: end,
		Prefix: a.Text(2), Reverse: a.Bool(3), Limit: a.Int(4)})
	pairs := make([]any, 0, 2*len(entries))
	for i := 0; i < len(entries) && err == nil; i++ {
		var tree any
		tree, err = decodeStored(actor.SharedBytes(entries[i].Value))
		pairs = append(pairs, entries[i].Key, tree)
	}
	return pairs, err
}

func (s *step) alarm(engine.Args) (any, error) {
	at, ok, err := s.storage().Alarm(s.ctx)
	if !ok {
		return nil, err
	}
	return at.UnixMilli(), nil
}

func (s *step) setAlarm(a engine.Args) (any, error) {
	// As in workerd, a time in the past is stored as now.
	at := max(int64(a.Int(0)), time.Now().UnixMilli())
	return nil, s.storage().SetAlarm(s.ctx, time.UnixMilli(at))
}

var errRollback = errors.New("the callback has thrown")

// transactionSync calls back into the engine from within the transaction.
func (s *step) transactionSync(engine.Args) (any, error) {
	err := s.in.object.transact(s.ctx, false, func(context.Context) error {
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
	s.keepCleared()
	s.abort = errors.New(s.in.iso.version.redactor.Replace(a.Text(0)))
	if !a.Bool(1) {
		s.abort = actor.NoAlarmRetry(s.abort)
	}
	return nil, s.abort
}
