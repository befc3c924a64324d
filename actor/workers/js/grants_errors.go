package js

import (
	"slices"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/grant"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

// An exception of loaded code keeps its origin only if the instance has met that error. With a
// forged origin, the code could have its caller's message or step retried forever. Without a true
// one, a lost node would count as the application's failure.

// maxOrigins is how many origins an instance remembers.
const maxOrigins = 8

func (g *guest) noteOrigin(origin string) {
	if origin != "" && !slices.Contains(g.origins, origin) {
		g.origins = append(g.origins[max(len(g.origins)-maxOrigins+1, 0):], origin)
	}
}

// noteFailure takes a result of failureOf.
func (g *guest) noteFailure(failure engine.Args) { g.noteOrigin(failure.List(2).Text(5)) }

// noteSettlement takes the arguments of the export settle, which may have an error or an exception.
func (g *guest) noteSettlement(a engine.Args) {
	result := a.List(3)
	if !a.Bool(2) {
		g.noteFailure(result)
	} else if result.Any(0) == false {
		g.noteOrigin(value.LastProperty(result.Any(1), originKey))
	}
}

// readThrown returns the arguments for version.thrown that begin at i.
func (g *guest) readThrown(a engine.Args, i int) engine.Args {
	name, message, origin := shorten(a.Text(i+1)), shorten(a.Text(i+2)), a.Text(i+4)
	if !slices.Contains(g.origins, origin) {
		origin = ""
	}
	tree, err := grant.ReadThrown(a.Any(i), originKey, g.origins)
	if err != nil {
		tree = value.EncodeError(name, message)
	}
	return engine.Args{tree, name, message, shorten(a.Text(i + 3)), origin}
}

// readBareThrown is readThrown for a tree that comes without its texts.
func (g *guest) readBareThrown(tree any) any {
	return g.readThrown(engine.Args{tree, "Error", "the exception cannot be sent"}, 0)[0]
}
