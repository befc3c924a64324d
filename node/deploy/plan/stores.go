package plan

import (
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// A BoundStore is a binding to a store, in a version of a Worker.
type BoundStore struct {
	binding.Binding
	Worker string
	Runs   bool // the version has a share of the traffic
}

// ListBound returns the bindings of a kind in all versions that are kept, with each Worker's newest
// version first. t may be nil.
func (t *Table) ListBound(kind binding.Kind) (all []BoundStore) {
	if t == nil {
		return nil
	}
	for _, name := range keys(t.Workers) {
		w := t.Workers[name]
		for _, v := range slices.Backward(w.Versions) {
			runs := v.ID == w.Split.Stable || v.ID == w.Split.Next
			for _, b := range v.External {
				if b.Kind == kind {
					all = append(all, BoundStore{b, name, runs})
				}
			}
		}
	}
	return all
}

// ChooseKey returns the key that an entry of a Wrangler file has in this cluster. siblings are the
// names of the file's bindings of that kind. t may be nil.
func (t *Table) ChooseKey(e binding.StoreEntry, siblings []string) string {
	id, _ := binding.NormalizeID(e.ID)
	var previous, renamed string
	var bound []string
	for _, b := range t.ListBound(e.Kind) {
		bound = append(bound, b.Target)
		switch {
		case b.Worker != e.Worker:
		case b.Name == e.Binding && previous == "":
			previous = b.Target
		case b.Target == id && b.Runs && !slices.Contains(siblings, b.Name):
			renamed = id
		}
	}

	if previous == "" {
		previous = renamed
	}
	return e.Key(previous, bound)
}
