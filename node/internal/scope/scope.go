package scope

import (
	"context"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Guard checks the requests of deployers on one node. It finds the sender with access.FindPeer, and
// allows all others everything. It is safe for concurrent use.
type Guard struct {
	Tokens    *tokens.Service
	ReadTable func(ctx context.Context, fresh bool) (*plan.Table, error)
	// HasData reports whether an object has stored anything. Without a key, any object counts.
	HasData func(context.Context, actor.ID) (bool, error)
	// GoClasses are this node's. The events of a Worker with such a name cannot be told from theirs.
	GoClasses []string
}

// FindScope returns nil unless the sender is a deployer. g may be nil.
func (g *Guard) FindScope(ctx context.Context) *plan.Scope {
	peer := access.FindPeer(ctx)
	if peer.Role != tcp.RoleDeployer {
		return nil
	}
	s := new(plan.Scope) // a token that is gone has no Workers
	if g != nil {
		if t := g.Tokens.Find(peer.Token); t != nil {
			s.Workers = t.Workers
		}
	}
	return s
}

// HidesIDs reports whether the sender must not see the IDs in paths. g may be nil.
//
// A reader sees them only if its token says so. The tokens of 0.5.0, which saw them, look like
// those of 0.6.0, which did not, so any other default would let an upgrade reveal secrets.
func (g *Guard) HidesIDs(ctx context.Context) bool {
	peer := access.FindPeer(ctx)
	if peer.Role != tcp.RoleReader {
		return false
	}
	if g == nil {
		return true
	}

	t := g.Tokens.Find(peer.Token)
	return t == nil || !t.ShowIDs
}

func forbid(format string, args ...any) error {
	return transport.Refuse(transport.CodeForbidden, format+"; %v", append(args, plan.ErrScope)...)
}

// findStore returns the store that an object is, or is a part of.
func findStore(id actor.ID) (store actor.ID, ok bool) {
	switch id.Class {
	case binding.ClassD1, binding.ClassKV, binding.ClassR2, binding.ClassQueue:
		return id, true
	case binding.ClassBlob:
		end := strings.LastIndex(id.Key, "/")
		return actor.ID{Class: binding.ClassR2, Key: id.Key[:max(0, end)]}, end > 0
	}
	return id, false
}

// CheckObject returns an error unless the sender may call and read an object.
func (g *Guard) CheckObject(ctx context.Context, id actor.ID) error {
	s := g.FindScope(ctx)
	if s == nil {
		return nil
	}
	store, isStore := findStore(id)
	if !isStore || len(s.Workers) == 0 {
		return forbid("a deployer may not use %.200s, only the stores of its Workers", id)
	}
	for _, fresh := range []bool{false, true} { // a deployment may just have bound it
		t, err := g.ReadTable(ctx, fresh)
		if err != nil {
			return err
		}
		switch claim := t.FindClaim(s, store.String()); {
		case claim == plan.Own:
			return nil
		case claim == plan.Unbound && g.isReserved(ctx, store):
			return nil
		case claim == plan.Foreign && fresh:
			return forbid("another Worker uses %.200s", store)
		}
	}
	// Migrations run before the first deployment. The token keeps the store that it has begun.
	if free, err := g.isFree(ctx, store); err != nil {
		return err
	} else if !free {
		return forbid("%.200s has data, and no Worker of the token binds it", store)
	}
	return g.Tokens.Reserve(WithoutSender(ctx), access.FindPeer(ctx).Token, store.String())
}

func (g *Guard) isReserved(ctx context.Context, store actor.ID) bool {
	t := g.Tokens.Find(access.FindPeer(ctx).Token)
	return t != nil && slices.Contains(t.Stores, store.String())
}

// isFree reports whether a store without a Worker is empty, or has only data of the sender.
func (g *Guard) isFree(ctx context.Context, store actor.ID) (bool, error) {
	has, err := g.HasData(WithoutSender(ctx), store)
	if err != nil || !has {
		return err == nil, err
	}
	g.Tokens.Refresh() // it may have reserved the store at another node
	return g.isReserved(ctx, store), nil
}

// WithoutSender returns a context for the node's own requests.
func WithoutSender(ctx context.Context) context.Context {
	return actor.WithCaller(access.WithPeer(ctx, access.Peer{}),
		actor.Principal{Role: tcp.RoleAdmin})
}

// ListFree returns those of some stores that no Worker has, and that the sender may bind.
func (g *Guard) ListFree(ctx context.Context, stores []string) (free []string, _ error) {
	t, err := g.ReadTable(ctx, true)
	if err != nil {
		return nil, err
	}
	s := g.FindScope(ctx)
	for _, store := range stores {
		if t.FindClaim(s, store) != plan.Unbound {
			continue
		}
		class, key, _ := strings.Cut(store, "/")
		if is, err := g.isFree(ctx, actor.ID{Class: class, Key: key}); err != nil {
			return nil, err
		} else if is {
			free = append(free, store)
		}
	}
	return free, nil
}

// LimitTail returns the objects of a tail's filter as the sender may have them: for none, all of
// its Workers. shows says which classes the records may have. It is nil if there is no limit.
func (g *Guard) LimitTail(ctx context.Context,
	objects []string) (limited []string, shows func(class string) bool, _ error) {
	s := g.FindScope(ctx)
	if s == nil {
		return objects, nil, nil
	}
	if len(s.Workers) == 0 {
		return nil, nil, forbid("the token has no Workers")
	}
	t, err := g.ReadTable(ctx, false)
	if err != nil {
		return nil, nil, err
	}

	asked := make([]string, len(objects)) // a Worker need not be deployed yet
	for i, o := range objects {
		asked[i], _, _ = strings.Cut(o, "/")
	}
	expanded := t.Expand(s, asked...)
	names := slices.DeleteFunc(t.ListTailed(expanded),
		func(name string) bool { return slices.Contains(g.GoClasses, name) })
	for _, name := range asked {
		if !slices.Contains(names, name) {
			return nil, nil, forbid("the token is for %s, not for %.100s",
				strings.Join(s.Workers, ", "), name)
		}
	}
	if len(objects) == 0 {
		objects = expanded.Workers // never empty, which would mean all
	}
	return objects, func(class string) bool { return slices.Contains(names, class) }, nil
}
