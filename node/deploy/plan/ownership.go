package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// The rule: a removal deletes a store only if it is noted as the Worker's own, and the note ends
// when another Worker binds the store. That Worker may have written all the data, and undeploy has
// promised it that the data stays, so it is not enough to ask who binds the store now.
//
// The notes are entries of Names.Tags. Each key is a Worker, one of these infixes, and a store.
// The value is the number of a deployment.
const (
	// The store had neither data nor a binding when the Worker first bound it. All stores of a
	// preview are noted under the preview's name.
	infixMade = "/made/"
	// The store was the Worker's own when the Worker was undeployed without its data. The infix ends
	// in infixMade, so the note is not imported.
	infixLeft = "/left" + infixMade
)

const (
	maxPreviewStores = 1000 // including those that it no longer binds
	maxLeftStores    = 1000 // of all Workers; the oldest note makes room, and its store stays
)

// isBoundBeyond reports whether any but some Workers reach a store. A version that does not run
// counts, because a rollback needs its data.
func (t *Table) isBoundBeyond(store string, workers []string) bool {
	reaches := func(v Version) bool { return v.reaches(store) }
	for name, w := range t.Workers {
		if !slices.Contains(workers, name) &&
			(w.keeps(store) || slices.ContainsFunc(w.Uploads, reaches)) {
			return true
		}
	}
	return false
}

// ownStores is ListStores without the workflows of other Workers.
func ownStores(all []binding.Binding) []string {
	return ListStores(slices.DeleteFunc(slices.Clone(all),
		func(b binding.Binding) bool { return b.FindWorker() != "" }))
}

// NewStores returns the stores of which a deployment needs to know whether they are empty. t may be
// out of date, which costs an ordinary Worker only a note.
func (t *Table) NewStores(c *Change) []string {
	return slices.DeleteFunc(ownStores(c.Code.External), func(store string) bool {
		return c.Code.Preview == "" && t.Workers[c.Worker].keeps(store)
	})
}

// noteMadeStores notes the stores that begin with this deployment. A preview may have no others.
func (d *draft) noteMadeStores(code *Code) error {
	prefix := cmp.Or(d.preview(), d.Worker.Name) + infixMade
	for _, store := range ownStores(code.External) {
		switch {
		case d.Names.Tags[prefix+store] != "" || d.c.offline:
		case slices.Contains(d.c.EmptyStores, store) && !d.table.isBoundBeyond(store, nil):
			d.note(prefix + store)
		case d.preview() != "" && !d.table.Workers[d.Worker.Name].keeps(store): // or it is shared
			return fmt.Errorf("%s has data or another Worker, but a preview starts empty; choose "+
				"another name", store)
		}
	}

	made := d.Names.noted(prefix)
	if d.preview() != "" && len(made) > maxPreviewStores {
		return fmt.Errorf("a preview has at most %d stores, with those of earlier versions; first "+
			"remove it with undeploy --delete-data", maxPreviewStores)
	}
	d.forgetUnboundStores()

	if d.preview() == "" { // the name may now belong to another project
		for _, store := range d.Names.noted(d.Worker.Name + infixLeft) {
			delete(d.Names.Tags, d.Worker.Name+infixLeft+store)
		}
	}
	return nil
}

// forgetUnboundStores drops the notes of infixMade for the stores that an ordinary Worker no longer
// has in any version. Others may use them from now on.
func (d *draft) forgetUnboundStores() {
	prefix := d.Worker.Name + infixMade
	for _, store := range d.Names.noted(prefix) {
		if d.preview() == "" && !d.Worker.keeps(store) {
			delete(d.Names.Tags, prefix+store)
		}
	}
}

// noteLeftStores remembers the own stores of an ordinary Worker that is undeployed without them.
func (d *draft) noteLeftStores() {
	name := d.Worker.Name
	for _, store := range d.Names.noted(name + infixMade) {
		if d.preview() == "" && d.table.Workers[name].keeps(store) {
			d.note(name + infixLeft + store)
		}
	}

	tags := d.Names.Tags
	left := slices.DeleteFunc(keys(tags), func(key string) bool {
		_, rest, _ := strings.Cut(key, "/")
		return !strings.HasPrefix("/"+rest, infixLeft)
	})
	slices.SortStableFunc(left, func(a, b string) int {
		return cmp.Or(len(tags[a])-len(tags[b]), strings.Compare(tags[a], tags[b]))
	})
	for _, key := range left[:max(0, len(left)-maxLeftStores)] {
		delete(tags, key)
	}
}

// forgetSharedStores drops the notes that others have on the stores of the Workers that change.
// Their bindings from before the change count too: a stored table may have such notes, and the
// change may remove the last evidence of the sharing.
func (d *draft) forgetSharedStores() {
	binders := map[string][]string{} // by store; a preview stands for all its Workers
	add := func(w *Worker, preview string) {
		for _, v := range slices.Concat(w.Versions, w.Uploads) {
			for _, store := range ownStores(v.External) {
				binders[store] = append(binders[store], cmp.Or(preview, w.Name))
			}
		}
	}
	add(d.Worker, d.preview())
	for name, w := range d.table.Workers {
		if name == d.Worker.Name || d.removes(name) {
			add(w, d.table.PreviewOf(name))
		}
	}

	maps.DeleteFunc(d.Names.Tags, func(key, _ string) bool {
		prefix, store, isNote := strings.Cut(key, infixMade)
		owner, _, _ := strings.Cut(prefix, "/") // see infixLeft
		isOther := func(binder string) bool { return binder != owner }
		return isNote && slices.ContainsFunc(binders[store], isOther)
	})
}
