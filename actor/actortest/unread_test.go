package actortest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

type (
	creditV1 struct{ Used int }
	creditV2 struct{ Used, Credit int }
)

// customers is of a release that does not know the credit.
type customers struct{ s *actor.State }

func (*customers) Accept(ctx context.Context, s *actor.Socket, _ *actor.SocketRequest) error {
	return s.SetAttachment(ctx, creditV2{Credit: 500})
}

func (*customers) Closed(context.Context, *actor.Socket, actor.CloseReason) error { return nil }

func (*customers) Message(ctx context.Context, s *actor.Socket, _ actor.Message) error {
	var a creditV1
	var whole creditV2
	_, errRead := s.Attachment(&a)
	a.Used++
	errWrite := s.SetAttachment(ctx, a)
	_, err := s.Attachment(&whole)
	return s.Send(ctx, actor.Message{Text: fmt.Sprint(whole, errors.Join(errRead, errWrite, err))})
}

func newCustomers(t *testing.T) *actortest.Object[*customers] {
	return actortest.New[*customers](t, actor.Define("Accounts",
		func(_ context.Context, s *actor.State) (*customers, error) { return &customers{s}, nil }),
		"a")
}

type storageFunc func(context.Context, *actor.Storage) error

func inEvent(t *testing.T, o *actortest.Object[*customers], do storageFunc) {
	t.Helper()
	err := o.Inside(t.Context(), func(ctx context.Context, c *customers) error {
		return do(ctx, c.s.Storage())
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestWritesKeepTheFieldsThatAReadHasSkipped(t *testing.T) {
	get := func(ctx context.Context, s *actor.Storage) error {
		_, _, err := actor.Get[creditV1](ctx, s, "k")
		return err
	}
	put := func(v any) storageFunc {
		return func(ctx context.Context, s *actor.Storage) error { return s.Put(ctx, "k", v) }
	}
	remove := func(ctx context.Context, s *actor.Storage) error {
		_, err := s.Delete(ctx, "k")
		return err
	}
	used := put(creditV1{1})

	for name, tc := range map[string]struct {
		events []storageFunc
		credit int
	}{
		"Get":   {[]storageFunc{get, used}, 500},
		"twice": {[]storageFunc{get, put(&creditV1{2}), used}, 500},
		"GetMany": {[]storageFunc{func(ctx context.Context, s *actor.Storage) error {
			values, err := s.GetMany(ctx, "k")
			return errors.Join(err, values["k"].Decode(new(creditV1)))
		}, used}, 500},
		"List": {[]storageFunc{func(ctx context.Context, s *actor.Storage) error {
			entries, err := s.List(ctx, actor.ListOptions{})
			return errors.Join(err, entries[0].Decode(new(*creditV1)))
		}, used}, 500},
		"All, with more keys than are remembered": {[]storageFunc{
			func(ctx context.Context, s *actor.Storage) (err error) {
				for i := range 2000 {
					err = errors.Join(err, s.Put(ctx, fmt.Sprint(i), creditV2{}))
				}
				for e, failed := range s.All(ctx, actor.ListOptions{}) {
					err = errors.Join(err, failed, e.Decode(new(creditV1)))
				}
				return err
			}, used}, 500},
		"PutMany": {[]storageFunc{get, func(ctx context.Context, s *actor.Storage) error {
			return s.PutMany(ctx, map[string]any{"k": creditV1{1}})
		}}, 500},
		"a rolled-back Delete": {[]storageFunc{get,
			func(ctx context.Context, s *actor.Storage) error {
				return s.Transaction(ctx, func(ctx context.Context, tx *actor.Tx) error {
					return errors.Join(remove(ctx, s), used(ctx, s), tx.Rollback())
				})
			}, used}, 500},

		"no read":      {[]storageFunc{used}, 0},
		"Delete":       {[]storageFunc{get, remove, used}, 0},
		"another type": {[]storageFunc{get, put(struct{ Used int8 }{1})}, 0},
		"a map":        {[]storageFunc{get, put(map[string]int{"Used": 1})}, 0},
		"the new type": {[]storageFunc{get, put(creditV2{1, 7})}, 7},
	} {
		t.Run(name, func(t *testing.T) {
			o := newCustomers(t)
			inEvent(t, o, put(creditV2{Credit: 500}))
			for _, do := range tc.events {
				inEvent(t, o, do)
			}

			var got creditV2
			if err := o.Stored()["k"].Decode(&got); err != nil || got != (creditV2{1, tc.credit}) {
				t.Errorf("got %+v, %v; want a credit of %d", got, err, tc.credit)
			}
		})
	}
}

func TestWriteThatCannotKeepAFieldIsRefused(t *testing.T) {
	inEvent(t, newCustomers(t), func(ctx context.Context, s *actor.Storage) error {
		err := s.Put(ctx, "k", []creditV2{{1, 500}, {1, 7}})
		list, _, errGet := actor.Get[[]creditV1](ctx, s, "k")
		if err := s.Put(ctx, "k", list[1:]); !errors.Is(err, actor.ErrBadArgument) {
			t.Errorf("got %v", err)
		}
		if whole, _, _ := actor.Get[[]creditV2](ctx, s, "k"); len(whole) != 2 {
			t.Errorf("stored %v", whole)
		}

		_, errDelete := s.Delete(ctx, "k") // as the error advises
		return errors.Join(err, errGet, errDelete, s.Put(ctx, "k", list[1:]))
	})
}

func TestAttachmentKeepsTheFieldsThatAReadHasSkipped(t *testing.T) {
	s, err := newCustomers(t).Connect(t.Context(), nil)
	if err == nil {
		err = s.Send(t.Context(), actor.Message{Text: "use"})
	}
	if err != nil {
		t.Fatal(err)
	}
	if m, err := s.Receive(t.Context()); err != nil || m.Text != "{1 500} <nil>" {
		t.Errorf("got %q, %v", m.Text, err)
	}
}
