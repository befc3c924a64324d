package host

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

// treeModel has the values of a tree by "path:name".
type treeModel map[string]string

func (m treeModel) remove(path string) {
	maps.DeleteFunc(m, func(key, _ string) bool { return strings.HasPrefix(key, path) })
}

// The lease applies batches as late as it can, so most steps meet unapplied writes of others.
func TestNestedStorageAgainstAModel(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inTree(t, Options{}, func(t *testing.T, w *tree) {
				runTreeModel(w, rand.New(rand.NewPCG(seed, 0)))
			})
		})
	}
}

func runTreeModel(w *tree, rng *rand.Rand) {
	paths := []string{"", "a", "b", "aa", "ab", "aba"}
	model := treeModel{}
	after := []treeModel{{}} // by the number of batches under this lease

	for step := range 150 {
		path, key := paths[rng.IntN(len(paths))], fmt.Sprint(rng.IntN(3))
		value := fmt.Sprint(step)
		parent, name := path[:max(len(path)-1, 0)], path[max(len(path)-1, 0):]

		switch op := rng.IntN(24); {
		case op < 8:
			w.run(path, putting(key, value, actor.Unconfirmed()), "")
			model[path+":"+key] = value
		case op < 9:
			w.run(path, puttingPage(value), "")
			model[path+":p"] = value
		case op < 14:
			w.run(path, getting(key), model[path+":"+key])
			w.run(path, gettingPage, model[path+":p"])
		case op < 15:
			w.run(path, deletingAll, "")
			model.remove(path)
		case op < 17 && path != "":
			w.run(parent, deletingNested(name), "")
			model.remove(path)
		case op < 19 && path != "":
			w.handle(path).Abort(nil)
		case op < 21:
			w.finish(w.start(path, inOrder(putting(key, "dropped"),
				func(context.Context, *probe) (string, error) { panic("reset") })))
		case op < 22:
			w.h.Evict(fakeShard, treeRoot)
		case op < 23:
			w.deleteRoot()
			clear(model)
		default:
			model = after[w.l.land(rng.IntN(w.unapplied()+1))]
			after = []treeModel{maps.Clone(model)}
			w.reopen()
		}

		for batches, _, _ := w.l.count(); len(after) <= batches; {
			after = append(after, maps.Clone(model))
		}
	}
	w.wantStored(strings.Join(slices.Sorted(maps.Keys(model)), " "))
}
