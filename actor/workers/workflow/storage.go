package workflow

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/run/driver"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/workflow/internal/scheduler"
)

// A batch ends when it passes one of these, which leaves room for one more change and the ledger.
const (
	batchChanges = 1000
	batchBytes   = 3 << 20
)

// load gives the run its steps, unless it has them. Call unload afterwards.
func (o *object) load(ctx context.Context) error {
	if o.run.IsLoaded() {
		return nil
	}
	steps, err := listRecords[*scheduler.Step](ctx, o.state.Storage(), journal.StepKey)
	if err != nil {
		return err
	}
	events, err := listRecords[scheduler.Event](ctx, o.state.Storage(), journal.EventKey)
	if err != nil {
		return err
	}
	return o.run.Load(steps, events)
}

// unload frees the steps unless a pass needs them, so that a run which waits holds no memory.
func (o *object) unload() {
	if o.news == nil {
		o.run.Unload()
	}
}

func listRecords[T any](ctx context.Context, s *actor.Storage, prefix string) (all []T, _ error) {
	for e, err := range s.All(ctx, actor.ListOptions{Prefix: prefix}) {
		if err != nil {
			return nil, err
		}
		var record T
		if err := e.Decode(&record); err != nil {
			return nil, fmt.Errorf("cannot read the record %q: %w", e.Key, err)
		}
		all = append(all, record)
	}
	return all, nil
}

// mustStore resets the activation if a write has failed. Memory is ahead of storage then, and the
// run would act on a result that a replay does not find.
func (o *object) mustStore(err error) {
	if err != nil {
		o.state.Abort(fmt.Errorf("cannot store the run: %w", err))
	}
}

// save writes what has changed in the run. The head comes last, so each prefix of the batches is a
// run that a pass can continue.
func (o *object) save(ctx context.Context) {
	storage, changes, bytes := o.state.Storage(), 0, 0
	for _, c := range o.run.TakeChanges() {
		if changes++; changes > batchChanges || bytes > batchBytes {
			o.mustStore(o.host.Submit(ctx, nil))
			changes, bytes = 1, 0
		}
		for key, value := range c.Put {
			o.mustStore(storage.Put(ctx, key, value))
			if r, ok := value.(program.Result); ok {
				bytes += r.Size()
			}
		}
		if c.Step != nil {
			o.mustStore(storage.Put(ctx, c.Step.Key(), c.Step))
			bytes += len(c.Step.Failures) << 10
		}
		if len(c.Delete) > 0 {
			_, err := storage.Delete(ctx, c.Delete...)
			o.mustStore(err)
		}
	}
	if head := o.run.Head; head != o.stored {
		o.mustStore(storage.Put(ctx, journal.RunKey, &head))
		if head.State != o.stored.State {
			o.saveState(ctx)
		}
		o.stored = head
	}
}

// saveState stores what follows from a new state. The entry in the index follows nothing else,
// because Find derives the rest.
func (o *object) saveState(ctx context.Context) {
	head, before := &o.run.Head, &o.stored
	o.mustStore(driver.StoreEntry(ctx, o.state, head.Run))
	switch {
	case head.Over():
		o.mustStore(o.state.Storage().SetExpiry(ctx, time.UnixMilli(head.FindExpiry())))
		o.process.counter.countRun(o.state.ID().Class, head.State)
	case before.Over():
		o.mustStore(o.state.Storage().SetExpiry(ctx, time.Time{}))
		fallthrough
	case before.State == "":
		o.process.counter.countRun(o.state.ID().Class, head.State)
	}
}

// readOrder reads the values of an order with get, which is like actor.Storage.Get.
func readOrder(order scheduler.Order,
	get func(key string, into any) (bool, error)) (program.Order, error) {
	read := func(key string, into *program.Result) error {
		if key == "" {
			return nil
		}
		found, err := get(key, into)
		if err == nil && !found {
			err = fmt.Errorf("cannot read the record %q: it is missing", key)
		}
		if into.Size() == 0 { // actor.Raw reads null as empty, which would be undefined
			into.JSON = "null"
		}
		return err
	}
	if err := read(order.ResultKey, &order.Result); err != nil {
		return order.Order, err
	}
	err := read(order.CauseKey, &order.Cause)
	return order.Order, err
}
