package admin

import (
	"context"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
)

// authorize asks the application whether the caller of ctx may do something with an object.
func (a *Admin) authorize(ctx context.Context, action string, id actor.ID) error {
	err := a.cfg.Host.Authorize(ctx,
		actor.Access{Caller: actor.Caller(ctx), Object: id, Action: action})
	if err == nil {
		return nil // not a typed nil *actor.Error
	}
	return transport.Refuse(transport.CodeForbidden, "%v", err)
}

// authorizeObject is authorize for a request about one object. The request's name is the action.
func (a *Admin) authorizeObject(ctx context.Context, action string, body []byte) error {
	var q struct {
		Object string `json:"object"`
		ExportRequest
	}
	if err := decodeJSON(body, &q); err != nil {
		return err
	}
	if action == "pages" || action == "tables" { // both read the object's database
		action = actor.ActionStorage
	}
	if action == actor.ActionExport { // of an object, a class, or all
		if q.After.withinObject() { // the cursor may name another object
			if err := a.authorize(ctx, action,
				actor.ID{Class: q.After.Class, Key: q.After.Key}); err != nil {
				return err
			}
		}
		return a.authorize(ctx, action, actor.ID{Class: q.Class, Key: q.Key})
	}
	id, err := actor.ParseID(q.Object)
	if err != nil {
		return err
	}
	return a.authorize(ctx, action, id)
}

// authorizeTail authorizes each object or class of a tail's filter. An empty filter is authorized
// as the zero ID, which means all objects.
func (a *Admin) authorizeTail(ctx context.Context, objects []string) error {
	if len(objects) == 0 {
		return a.authorize(ctx, actor.ActionTail, actor.ID{})
	}
	for _, o := range objects {
		class, key, _ := strings.Cut(o, "/")
		if err := a.authorize(ctx, actor.ActionTail, actor.ID{Class: class, Key: key}); err != nil {
			return err
		}
	}
	return nil
}
