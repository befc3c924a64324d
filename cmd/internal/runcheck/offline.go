package runcheck

import (
	"maps"
	"slices"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy"
)

// offlineStandIn is the value of each secret and binding that Foresee lacks. It is a connection
// string, so that a Hyperdrive binding fails only when it connects, which gaps notices.
const offlineStandIn = "postgres://unknown:unknown@unknown.invalid/unknown"

// gaps records where the replays have differed from a pass in the cluster. It implements
// hook.Offline.
//
// A gap counts for all later replays too. A module or an object may keep what it has got, and then
// fails again without asking again.
type gaps struct {
	refusal atomic.Pointer[string] // the first operation that has failed only here
	standIn atomic.Pointer[string] // the first name in env whose value may differ

	known  map[string]string      // the cluster's secrets, in a node; constant during the replays
	secret atomic.Pointer[string] // the name of the first of them that the code has read
}

func (g *gaps) NoteRequest() {
	g.refusal.CompareAndSwap(nil, new("code outside of steps sends a request, which a deployment "+
		"does not let out"))
}

func (g *gaps) noteCopy(id actor.ID) {
	g.refusal.CompareAndSwap(nil, new("code outside of steps calls an object of the class "+
		id.Class+" that is too large to copy, or cannot be read"))
}

// NoteSecret also counts a secret from .dev.vars, because the cluster may have another value.
func (g *gaps) NoteSecret(name string) {
	if _, ok := g.known[name]; ok {
		g.secret.CompareAndSwap(nil, &name)
		return
	}
	g.standIn.CompareAndSwap(nil, new("code outside of steps reads env."+name+
		", which only the cluster has"))
}

// hide replaces the text of an exception that may quote a secret of the cluster.
func (g *gaps) hide(text string) string {
	if name := g.secret.Load(); name != nil {
		return "the replay fails, and its error may quote env." + *name + "; to see it, put that " +
			"into .dev.vars and use `runs check`"
	}
	return text
}

// withhold returns u without its assets and its bindings to Go classes and other Workers, and the
// names of those in env. A Go class could reach the outside. Assets and Workers would be copied
// whatever their size, although mostly steps use them; and the same command may be about to replace
// such a Worker.
func withhold(u deploy.Upload) (_ *deploy.Upload, names []string) {
	if u.Assets != nil {
		names = append(names, u.Assets.Binding)
		u.Assets = nil
	}

	u.Bindings = maps.Clone(u.Bindings)
	for name, class := range u.Bindings {
		if !slices.Contains(u.Exports.Classes, class) {
			names = append(names, name)
			delete(u.Bindings, name)
		}
	}

	all := u.External
	u.External = nil
	for _, b := range all {
		if isOwn(b, u.Worker) {
			u.External = append(u.External, b)
		} else {
			names = append(names, b.Name)
		}
	}
	return &u, slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

func isOwn(b binding.Binding, worker string) bool {
	target := b.FindWorker()
	return target == "" || target == worker
}
