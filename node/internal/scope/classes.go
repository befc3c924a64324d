package scope

import (
	"context"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// ReadableClasses returns the classes whose objects a deployer may list and read.
//
// An object is shown with its last error, and Workers and classes share the names in the
// records. So a class must also be open to the deployer's tail. Otherwise one that is named
// after another Worker would show the failed requests of that Worker.
func (g *Guard) ReadableClasses(ctx context.Context, s *plan.Scope, fresh bool) ([]string, error) {
	if len(s.Workers) == 0 {
		return nil, nil
	}
	t, err := g.ReadTable(ctx, fresh)
	if err != nil {
		return nil, err
	}

	tailed := t.ListTailed(s)
	return slices.DeleteFunc(t.OwnClasses(s), func(class string) bool {
		return !slices.Contains(tailed, class) || slices.Contains(g.GoClasses, class)
	}), nil
}

// CheckClass returns an error unless the sender may list and read all objects of a class. The error
// does not tell whether the class exists.
func (g *Guard) CheckClass(ctx context.Context, class string) error {
	s := g.FindScope(ctx)
	if s == nil {
		return nil
	}

	if class == "" {
		return forbid("a deployer may not read all classes, only those of its Workers")
	}

	for _, fresh := range []bool{false, true} { // a deployment may just have declared it
		own, err := g.ReadableClasses(ctx, s, fresh)
		if err != nil || slices.Contains(own, class) {
			return err
		}
	}
	return forbid("a deployer may not read the class %.100q, only those of its Workers", class)
}

// CheckRead returns an error unless the sender may read an object.
func (g *Guard) CheckRead(ctx context.Context, id actor.ID) error {
	if _, isStore := findStore(id); isStore {
		return g.CheckObject(ctx, id)
	}
	return g.CheckClass(ctx, id.Class)
}
