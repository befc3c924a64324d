package objects

import (
	"context"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
)

// authorize asks the application whether the caller of ctx may do something with an object.
func (s *Service) authorize(ctx context.Context, action string, id actor.ID) error {
	if err := guardReserved(ctx, action, id); err != nil {
		return err
	}
	err := s.cfg.Host.Authorize(ctx,
		actor.Access{Caller: actor.Caller(ctx), Object: id, Action: action})
	if err == nil {
		return nil // not a typed nil *actor.Error
	}
	return transport.Refuse(transport.CodeForbidden, "%v", err)
}

// authorizeTail authorizes each object or class of a tail's filter. An empty filter is authorized
// as the zero ID, which means all objects.
func (s *Service) authorizeTail(ctx context.Context, objects []string) error {
	if len(objects) == 0 {
		return s.authorize(ctx, actor.ActionTail, actor.ID{})
	}
	for _, o := range objects {
		class, key, _ := strings.Cut(o, "/")
		if err := s.authorize(ctx, actor.ActionTail, actor.ID{Class: class, Key: key}); err != nil {
			return err
		}
	}
	return nil
}
