package objects

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Workers stores deployments. *deploy.Service describes the methods.
type Workers interface {
	Target(body []byte) (actor.ID, error)
	Here(ctx context.Context, s ring.ShardID, id actor.ID, body []byte) ([]byte, error)
	Adopt(ctx context.Context, s ring.ShardID, names []byte) error
	Served() (classes []string, ok bool)
	ListWorkflows() []ops.Workflow
	IsOrphaned(class string) bool
}

// AtWorkersOwner has the owner of the object that Workers.Target finds in body run Workers.Here.
func (s *Service) AtWorkersOwner(ctx context.Context, body []byte) ([]byte, error) {
	return s.answer(ctx, s.operations["workers.owner"], body)
}

// ofWorkers asks no Authorize: an application that refuses what it does not know would stop all
// Workers.
func (s *Service) ofWorkers(body []byte) (t target, err error) {
	if s.cfg.Workers == nil {
		return t, errors.New("this node stores no deployments")
	}
	t.object, err = s.cfg.Workers.Target(body)
	return t, err
}

func (s *Service) workers(ctx context.Context, at place, body []byte) ([]byte, error) {
	return convertOwnerError(s.cfg.Workers.Here(ctx, at.shard, at.object, body))
}

// convertOwnerError converts the error of a service that has visited one of its own objects.
func convertOwnerError(out []byte, err error) ([]byte, error) {
	if _, moved := errors.AsType[*shard.MovedError](err); moved {
		return nil, errElsewhere
	} else if e, ofHost := err.(*actor.Error); ofHost {
		return nil, refusal(e)
	}
	return out, err
}

func (s *Service) scriptClasses() (classes []string) {
	if s.cfg.Workers != nil {
		classes, _ = s.cfg.Workers.Served()
	}
	return classes
}

// mayReadCode reports whether the sender of an operator's request has the right access.Code. Of the
// roles that may send one, only that of readers lacks it, and a reader is always named: see
// access.Caller.
func mayReadCode(ctx context.Context) bool { return actor.Caller(ctx).Role != tcp.RoleReader }

// guardReserved refuses what nobody, or not this sender, may do with the objects of deployments. An
// export has its own rule: see addNames.
func guardReserved(ctx context.Context, action string, id actor.ID) error {
	if !access.Reserved(id.Class) {
		return nil
	}
	if id.Class == access.ClassVault && action != actor.ActionExport { // an export leaves them out
		return transport.Refuse(transport.CodeForbidden, "cannot use objects of class %s: they "+
			"store the cluster's own keys and tokens", id.Class)
	}
	switch action {
	case actor.ActionDelete, actor.ActionRewind:
		// Processes take no table with a lower number, and versions would lose their files.
		return transport.Refuse(transport.CodeForbidden, "cannot %s objects of class %s: they "+
			"store the deployments of Workers; use deploy or rollback", action, id.Class)
	case actor.ActionStorage, actor.ActionInspect:
		if !mayReadCode(ctx) {
			return transport.Refuse(transport.CodeForbidden, "cannot read objects of class %s: "+
				"they store code and secrets; that takes the role admin", id.Class)
		}
	}
	return nil
}

// addNames leaves an object of a reserved class out of an export. Of the table it adds the names of
// the classes with their secrets. Without those, the IDs that objects have stored would fail.
func (x *exporter) addNames(at place) error {
	x.out.NoCode = true
	if at.object != deploy.TableID {
		return nil
	}
	names, ok, err := at.Get(append(shard.ObjectPrefix(at.object.Class, at.object.Key),
		deploy.KeyNames...))
	if err != nil || !ok {
		return err
	}
	text, err := json.Marshal(value.Value(names))
	if err != nil {
		return err
	}
	line, err := encodeJSON(&exportedJSON{Object: at.object.String(),
		Storage: []entryJSON{{Key: deploy.KeyNames, Value: text}}})
	x.out.Objects = append(x.out.Objects, line)
	return err
}

// importNames stores a line of addNames, and reports whether c is one. It agrees with every table
// that has the same IDs, although that has more keys.
func (s *Service) importNames(ctx context.Context, at place,
	c *host.Change) (_ host.Outcome, is bool, _ error) {
	if at.object != deploy.TableID || s.cfg.Workers == nil || c.Content == nil {
		return "", false, nil
	}
	items := c.Content.Items
	if _, on := s.cfg.Workers.Served(); !on || c.Content.Follows || len(items) != 1 ||
		items[0].Key != deploy.KeyNames {
		return "", false, nil
	}
	err := s.cfg.Workers.Adopt(ctx, at.shard, hosting.SharedBytes(items[0].Value))
	switch e, ofHost := err.(*actor.Error); {
	case ofHost && e.Code == actor.CodeApp:
		return host.NotEmpty, true, nil
	case ofHost:
		return "", true, refusal(e)
	}
	return host.Done, true, err
}
