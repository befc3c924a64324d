package vault

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// Node is what a Service needs of its node.
type Node interface {
	// AtOwner has the owner of the object that Service.Target finds in body run Service.Here.
	AtOwner(ctx context.Context, body []byte) ([]byte, error)
	Stored(ring.ShardID) (r shard.Reader, t shard.Token, ok bool)
	Deliver(ring.ShardID, *host.Call)
	// IsHeld reports whether a shard that this node owns is on hold as a whole.
	IsHeld(ring.ShardID) (bool, error)
}

// Service answers the requests of Clients on one node. It is safe for concurrent use.
type Service struct{ node Node }

// NewService returns the Service of a node, which must host [Class].
func NewService(n Node) *Service { return &Service{n} }

// object has no method, so only a function that this process hands to its host reaches it.
type object struct{ storage *actor.Storage }

// Class returns the class of the objects.
func Class() actor.Class {
	return actor.Define(access.ClassVault, func(_ context.Context, s *actor.State) (*object,
		error) {
		return &object{s.Storage()}, nil
	}, actor.IdleTimeout(5*time.Second))
}

// Request implements ops.Sender for this process, which reaches all objects.
func (s *Service) Request(ctx context.Context, _, _ string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, transport.AttemptTimeout(ctx))
	defer cancel()
	return s.node.AtOwner(ctx, body)
}

// Answer answers the [Request] of another process, which reaches only [ACME] and [Email].
func (s *Service) Answer(ctx context.Context, body []byte) ([]byte, error) {
	var q request
	if err := transport.DecodeBody(body, &q); err != nil {
		return nil, err
	} else if q.Object != ACME && q.Object != Email {
		return nil, transport.Refuse(transport.CodeForbidden, "cannot use this part of the vault")
	}
	return s.Request(ctx, "", Request, body)
}

// Target returns the object that a request is about.
func (s *Service) Target(body []byte) (actor.ID, error) {
	var q request
	err := transport.DecodeBody(body, &q)
	return actor.ID{Class: access.ClassVault, Key: q.Object}, err
}

// Here answers a request about an object in a shard that this node owns. If it does so no longer,
// the error is a *shard.MovedError or the host's *actor.Error.
func (s *Service) Here(ctx context.Context, at ring.ShardID, id actor.ID,
	body []byte) ([]byte, error) {
	var q request
	r := new(response)
	err := transport.DecodeBody(body, &q)
	switch {
	case err != nil:
	case q.Op == opGet, q.Op == opList:
		err = s.read(at, id, &q, r)
	case q.Op == opHeld:
		r.Held, err = s.node.IsHeld(at)
	case q.Op == opPut, q.Op == opSwap:
		err = s.visit(ctx, at, id, func(ctx context.Context, o any) error {
			return o.(*object).write(ctx, &q, r)
		})
	default:
		err = fmt.Errorf("the operation %.40q is not known here", q.Op)
	}
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(r)
}

// read wakes no object, so asking once a second costs little, and shows in no metric or tail.
func (s *Service) read(at ring.ShardID, id actor.ID, q *request, r *response) error {
	reader, _, _ := s.node.Stored(at)
	viewer, ok := reader.(shard.Viewer)
	if !ok {
		return &shard.MovedError{Shard: at}
	}
	view, err := viewer.View()
	if err != nil {
		return err
	}
	defer view.Close()
	if q.Op == opList {
		return stored.Items(view, id, q.Key, "", func(key string, _ []byte) bool {
			r.Keys = append(r.Keys, key)
			return true
		})
	}
	b, found, err := view.Get(FormatKey(id.Key, q.Key))
	if err != nil || !found {
		return err
	}
	if r.Entry, err = DecodeEntry(b); err == nil && r.Entry.Version == q.Known {
		r.Entry.Value = nil
	}
	return err
}

// FormatKey returns the key that a value has in its shard.
func FormatKey(object, key string) []byte {
	return append(shard.ObjectPrefix(access.ClassVault, object), key...)
}

// DecodeEntry reads what a shard has stored under [FormatKey].
func DecodeEntry(b []byte) (*Entry, error) {
	var packed []byte
	e := new(Entry)
	if actor.Unmarshal(b, &packed) != nil || msgpack.Unmarshal(packed, e) != nil {
		return nil, errors.New("an entry of the vault is damaged") // the cause could quote a key
	}
	return e, nil
}

// EncodeEntry is the inverse of [DecodeEntry].
func EncodeEntry(e *Entry) ([]byte, error) {
	packed, err := msgpack.Marshal(e)
	if err != nil {
		return nil, err
	}
	return actor.Marshal(packed)
}

// visit runs fn as an event of an object, and waits for the output gate.
func (s *Service) visit(ctx context.Context, at ring.ShardID, id actor.ID,
	fn func(context.Context, any) error) error {
	done := make(chan *actor.Error, 1)
	deadline, _ := ctx.Deadline()
	s.node.Deliver(at, &host.Call{Object: id, Method: "write", Deadline: deadline, Visit: fn,
		Respond: func(r *host.Result) { done <- r.Err }})
	select {
	case err := <-done:
		if err != nil {
			return err
		}
		return nil // not a typed nil
	case <-ctx.Done():
		return transport.Refuse(transport.CodeBusy, "the vault is busy")
	}
}

func (o *object) write(ctx context.Context, q *request, r *response) error {
	b, found, err := actor.Get[actor.Raw](ctx, o.storage, q.Key)
	if err == nil && found {
		r.Entry, err = DecodeEntry(b)
	}
	switch now := versionOf(r.Entry); {
	case err != nil:
		return err
	case now == versionOf(q.Next): // a repeated request
		r.Swapped = true
		return nil
	case q.Op == opSwap && now != q.Known:
		return nil
	}
	r.Entry, r.Swapped = q.Next, true
	if q.Next == nil {
		_, err = o.storage.Delete(ctx, q.Key)
		return err
	}
	q.Next.Written = time.Now().UnixMilli()
	packed, err := msgpack.Marshal(q.Next)
	if err != nil {
		return err
	}
	return o.storage.Put(ctx, q.Key, packed)
}

func versionOf(e *Entry) uint64 {
	if e == nil {
		return 0
	}
	return e.Version
}
