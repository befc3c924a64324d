package deploy

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// TableID is the object that stores the table.
var TableID = actor.ID{Class: access.ClassTable, Key: "table"}

// The keys of that object. Each value is the type of package plan with that name.
const (
	keyHead = "head"
	// KeyNames is the one key that every export has.
	KeyNames      = "names"
	prefixWorker  = "worker/"  // and its name
	prefixPending = "pending/" // and its ID
)

// tableObject has no method that can be called: see Service.visit.
type tableObject struct {
	state   *actor.State
	storage *actor.Storage
	latest  *atomic.Pointer[snapshot] // of the Service
}

func (s *Service) newTableObject(_ context.Context, state *actor.State) (*tableObject, error) {
	return &tableObject{state, state.Storage(), &s.latest}, nil
}

// Alarm ends the announcements of senders that have died, so that their files can go.
func (o *tableObject) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	return o.update(ctx, func(t *plan.Table) error {
		t.Expire(time.Now().UnixMilli())
		return nil
	})
}

// read returns the table with all writes of earlier events. Those may yet be lost, so the result
// must not become the latest snapshot: another owner may give its revision to another table.
func (o *tableObject) read(ctx context.Context) (*snapshot, error) {
	known := cmp.Or(o.latest.Load(), new(snapshot))
	var head actor.Raw
	if _, err := o.storage.Get(ctx, keyHead, &head); err != nil || known.hasHead(head) {
		return known, err
	}

	values := map[string][]byte{}
	for e, err := range o.storage.All(ctx, actor.ListOptions{}) {
		if err != nil {
			return nil, err
		}
		values[e.Key] = hosting.SharedBytes(e.Value)
	}
	return known.successor(values)
}

// update changes the table in one batch, or not at all.
func (o *tableObject) update(ctx context.Context, change func(*plan.Table) error) error {
	old, err := o.read(ctx)
	if err != nil {
		return err
	}

	t := old.table.Fork()
	revision, triggers := t.Head.Revision, listTriggers(t)
	if err := change(t); err != nil {
		return err
	}
	if t.Head.Revision != revision {
		err := o.storage.Transaction(ctx, func(ctx context.Context, tx *actor.Tx) error {
			if err := o.notifyTriggers(ctx, triggers, listTriggers(t)); err != nil {
				return err
			}
			return write(ctx, tx, t, old)
		})
		if err != nil {
			return err
		}
	}
	if len(t.Pending) > 0 {
		return o.storage.SetAlarm(ctx, time.UnixMilli(t.Pending[0].Expires))
	}
	if t.Head.Revision != revision {
		return o.storage.DeleteAlarm(ctx)
	}
	return nil
}

func valuesOf(t *plan.Table) map[string]any {
	values := map[string]any{keyHead: t.Head, KeyNames: t.Names}
	for name, w := range t.Workers {
		values[prefixWorker+name] = w
	}
	for _, p := range t.Pending {
		values[prefixPending+p.ID] = p
	}
	return values
}

// write stores the values that differ from old.
func write(ctx context.Context, tx *actor.Tx, t *plan.Table, old *snapshot) error {
	values := valuesOf(t)
	for key, v := range values {
		name, isWorker := strings.CutPrefix(key, prefixWorker)
		if isWorker && reflect.DeepEqual(t.Workers[name], old.table.Workers[name]) {
			continue
		}

		b, err := actor.Marshal(v)
		if err == nil && !bytes.Equal(b, old.values[key]) {
			err = tx.Put(ctx, key, actor.Raw(b))
		}
		if err != nil {
			return err
		}
	}
	for key := range old.values {
		ours := strings.HasPrefix(key, prefixWorker) || strings.HasPrefix(key, prefixPending)
		if _, stays := values[key]; ours && !stays {
			if _, err := tx.Delete(ctx, key); err != nil {
				return err
			}
		}
	}
	return nil
}

// decodeTable reads the values of the object, in any stored format. It skips keys that it does not
// know.
func decodeTable(values map[string][]byte) (*plan.Table, error) {
	head, err := decodeHead(values[keyHead])
	if err != nil {
		return nil, err
	}
	t := &plan.Table{Head: head, Workers: map[string]*plan.Worker{}}
	for key, b := range values {
		switch name, isWorker := strings.CutPrefix(key, prefixWorker); {
		case key == KeyNames:
			err = actor.Unmarshal(b, &t.Names)
		case isWorker:
			if t.Workers[name], err = decode[plan.Worker](b); err == nil {
				t.Workers[name].Unshelve()
			}
		case strings.HasPrefix(key, prefixPending):
			var p *plan.Pending
			if p, err = decodePending(b); err == nil && p != nil {
				t.Pending = append(t.Pending, p)
			}
		}
		if err != nil { // its text could quote a secret
			return nil, fmt.Errorf("the key %q of the table of deployments is damaged", key)
		}
	}
	slices.SortFunc(t.Pending, func(a, b *plan.Pending) int {
		return cmp.Or(cmp.Compare(a.Expires, b.Expires), cmp.Compare(a.ID, b.ID))
	})
	return t, nil
}

func decodeHead(b []byte) (h plan.Head, _ error) {
	if b == nil {
		return h, nil
	}
	if err := actor.Unmarshal(b, &h); err != nil {
		return h, fmt.Errorf("the table of deployments is damaged: %w", err)
	}
	if h.Format > plan.Format {
		return h, fmt.Errorf("the table of deployments has format %d, and this version reads %d; "+
			"update the node", h.Format, plan.Format)
	}
	return h, nil
}
