package movecmd

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
)

// project has the stores of a Wrangler file.
type project struct {
	outline *hook.Outline
	stores  []store
}

// store is a class, a database, a namespace or a bucket.
type store struct {
	movedir.Store
	old oldhome.Store
	// target is its name in the cluster: the key of a store's object, or a class. That of a class is
	// known only to an upload.
	target string
}

var storeKinds = map[binding.Kind]movedir.Kind{
	binding.D1: movedir.D1, binding.KV: movedir.KV, binding.R2: movedir.R2,
}

func newProject(o *hook.Outline) *project {
	p := &project{outline: o}
	for _, class := range o.Classes {
		s := store{Store: movedir.Store{Kind: movedir.Class, Name: class}}
		s.old.Class = class
		for _, name := range slices.Sorted(maps.Keys(o.Bindings)) {
			if o.Bindings[name] == class && s.old.Binding == "" {
				s.old.Binding = name
			}
		}
		p.stores = append(p.stores, s)
	}

	for _, b := range o.External {
		kind := storeKinds[b.Kind]
		isSame := func(s store) bool { return s.Kind == kind && s.target == b.Target }
		if kind != "" && !slices.ContainsFunc(p.stores, isSame) {
			p.stores = append(p.stores, store{movedir.Store{Kind: kind, Name: b.Name},
				oldhome.Store{Binding: b.Name}, b.Target})
		}
	}
	return p
}

func (p *project) names(kind movedir.Kind) (names []string) {
	for _, s := range p.stores {
		if s.Kind == kind {
			names = append(names, s.Name)
		}
	}
	return names
}

// leftBehind describes the data that the Worker uses, and that its move does not copy.
func (p *project) leftBehind() (all []string) {
	for _, b := range p.outline.External {
		switch b.Kind {
		case binding.Object:
			all = append(all, fmt.Sprintf("the objects of the binding %s belong to the Worker %s; "+
				"move that too", b.Name, b.Target))
		case binding.Consumer:
			all = append(all, "the messages of the queue "+b.Target+" are not copied; let it drain")
		case binding.Workflow:
			all = append(all, "the runs of the workflow "+b.Target+" are not copied; let them end")
		}
	}
	return all
}

// label names an item for people.
func (s store) label(key string, item *movedir.Item) string {
	switch {
	case s.Kind == movedir.Class && item.Name != nil:
		return s.Name + "/" + *item.Name
	case s.Kind == movedir.Class:
		return s.Name + "/#" + key
	case s.Kind == movedir.D1:
		return s.Name
	}
	return s.Name + "/" + key
}
