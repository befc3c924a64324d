package plan

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// A Worker goes with its data in three steps. A deployment removes it, and notes what is to be
// deleted. The table's owner deletes that. FinishRemoval then drops the notes. Until then nobody
// gets the name or the stores, or a repeated removal would delete new data.
//
// The notes are entries of Names.Tags. Each key is a Worker, this infix, and a class or a store.
// The value is the number of a deployment.
const infixRemoving = "/removing/"

// Removal says what goes with a Worker. All lists are sorted.
type Removal struct {
	Workers []string `json:"workers"` // that are deployed: itself, and a preview's auxiliary ones
	Secrets []string `json:"secrets"`
	Classes []string `json:"classes"` // of objects and of runs
	Stores  []string `json:"stores"`  // as Class/Key
	// Kept says why each other store or workflow of the Worker stays.
	Kept map[string]string `json:"kept"`
	// Email says what becomes of the mail for each of the Worker's addresses.
	Email map[string]string `json:"email,omitempty"`
	// Number is that of the deployment with which an unfinished removal began, or 0.
	Number uint64 `json:"number,omitempty"`
}

// IsEmpty reports whether there is nothing to remove.
func (r *Removal) IsEmpty() bool {
	return r.Number == 0 && len(r.Workers)+len(r.Classes)+len(r.Stores)+len(r.Kept) == 0
}

func (r *Removal) add(target string) {
	list := &r.Classes
	if strings.Contains(target, "/") {
		list = &r.Stores
	}
	if i, found := slices.BinarySearch(*list, target); !found {
		*list = slices.Insert(*list, i, target)
	}
}

// noted returns the rest of each key of Tags that has a prefix.
func (n Names) noted(prefix string) (all []string) {
	for key := range n.Tags {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			all = append(all, rest)
		}
	}
	return all
}

func (d *draft) note(key string) {
	d.Names.Tags[key] = strconv.FormatUint(d.table.Head.Number+1, 10)
}

// removalKey is the note that each removal has: that of the Worker's cron triggers.
func removalKey(worker string) string {
	return worker + infixRemoving + binding.ClassCron + "/" + worker
}

// IsRemoving reports whether a Worker is gone, and its data is still to be deleted.
func (t *Table) IsRemoving(worker string) bool {
	return t.Workers[worker] == nil && t.Names.Tags[removalKey(worker)] != ""
}

// Removing returns the Workers for which IsRemoving holds, sorted.
func (t *Table) Removing() (workers []string) {
	for key := range t.Names.Tags {
		worker, _, ok := strings.Cut(key, infixRemoving)
		if ok && key == removalKey(worker) && t.IsRemoving(worker) {
			workers = append(workers, worker)
		}
	}
	slices.Sort(workers)
	return workers
}

// isLocalNote reports whether a key of Tags must not be imported. It would let a removal delete a
// store that has the same name in the other cluster, or give an email address a second Worker.
func (n Names) isLocalNote(key string) bool {
	if _, ok := emailEntryOwner(key); ok {
		return true
	}

	worker, _, isMade := strings.Cut(key, infixMade)
	return strings.Contains(key, infixRemoving) || strings.HasSuffix(key, suffixRemovingPreview) ||
		isMade && n.Tags[worker+suffixPreview] == ""
}

func (d *draft) checkNotRemoving(worker string) error {
	if d.table.IsRemoving(worker) {
		return fmt.Errorf("the data of %s is being deleted; finish that with undeploy %[1]s "+
			"--delete-data --yes", worker)
	}
	return nil
}

// checkRemovals refuses the name and the stores of an unfinished removal.
func (d *draft) checkRemovals() error {
	if d.c.DeletesData {
		return nil
	}

	stores := ListStores(cmp.Or(d.c.Code, new(Code)).External)
	err := d.checkNotRemoving(d.Worker.Name)
	for key := range d.Names.Tags {
		worker, store, ok := strings.Cut(key, infixRemoving)
		if ok && slices.Contains(stores, store) && !d.Worker.keeps(store) {
			err = cmp.Or(err, d.checkNotRemoving(worker))
		}
	}
	return err
}

// parts returns a Worker and, if it is a preview, its auxiliary ones, sorted.
func (t *Table) parts(worker string) []string {
	all := []string{worker}
	for key := range t.Names.Tags {
		name, ok := strings.CutSuffix(key, suffixPreview)
		if ok && name != worker && isName(name) && t.PreviewOf(name) == worker {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return all
}

// Unfinished returns what a removal that has begun must delete. It is empty if there is none.
func (t *Table) Unfinished(worker string) *Removal {
	r := &Removal{Kept: map[string]string{}}
	if !t.IsRemoving(worker) {
		return r
	}

	r.Number, _ = strconv.ParseUint(t.Names.Tags[removalKey(worker)], 10, 64) // see note
	for _, target := range t.Names.noted(worker + infixRemoving) {
		// In a stored table, a Worker may bind it.
		if worker+infixRemoving+target != removalKey(worker) && !t.isBoundBeyond(target, nil) {
			r.add(target)
		}
	}
	return r
}

// PlanRemoval returns what would go with a Worker, or why it cannot go.
func (t *Table) PlanRemoval(worker string, s *Scope) (*Removal, error) {
	return t.planRemoval(worker, s, t.PreviewOf(worker) != "")
}

// planRemoval spares, for a preview, what an earlier Worker with its name has left.
func (t *Table) planRemoval(worker string, s *Scope, isPreview bool) (*Removal, error) {
	if err := cmp.Or(CheckName(worker), s.CheckWorker(worker)); err != nil {
		return nil, err
	}

	r := t.Unfinished(worker)
	if r.Number != 0 {
		return r, nil
	}
	if s != nil && !isPreview && t.hasOrdinaryData(worker) {
		return nil, fmt.Errorf("it is not a preview, and a deployer may delete the data only of "+
			"previews; %w", ErrScope)
	}

	parts := t.parts(worker)
	for _, name := range parts {
		if err := cmp.Or(s.CheckWorker(name), t.checkUnbound(name, parts)); err != nil {
			return nil, err
		}
		if w := t.Workers[name]; w != nil {
			r.Workers = append(r.Workers, name)
			r.Secrets = append(r.Secrets, keys(w.Secrets)...)
		}
	}
	slices.Sort(r.Secrets)
	r.Email = t.emailWithout(worker)

	for name, c := range t.Names.Classes {
		isEarlier := c.Deleted && !t.Names.isUnique(name) && (isPreview || c.Worker != worker)
		if slices.Contains(parts, c.Worker) && !isEarlier {
			r.add(name)
		}
	}

	own := t.Names.noted(worker + infixMade)
	if !isPreview {
		own = append(own, t.Names.noted(worker+infixLeft)...)
	}
	t.addStores(r, own)
	return r, nil
}

// hasOrdinaryData reports whether a name that is no preview's has code, objects or stores. A
// preview whose first deployment is incomplete has only auxiliary Workers and their stores.
func (t *Table) hasOrdinaryData(worker string) bool {
	hasMade := len(t.Names.noted(worker+infixMade)) > 0 && len(t.parts(worker)) == 1
	return t.isTaken(worker) || hasMade || len(t.Names.noted(worker+infixLeft)) > 0
}

// emailWithout says what becomes of the mail for each of a Worker's addresses once it is gone.
func (t *Table) emailWithout(worker string) map[string]string {
	others := t.EmailRouter()
	maps.DeleteFunc(others, func(_, owner string) bool { return owner == worker })

	outcomes := map[string]string{}
	for _, address := range t.EmailAddresses(worker) {
		outcomes[address] = "bounces"
		if others.Find(address) != "" {
			outcomes[address] = "goes to another Worker"
		}
	}
	return outcomes
}

// checkUnbound returns an error if any but some Workers bind a Worker.
func (t *Table) checkUnbound(worker string, except []string) (err error) {
	if t.Workers[worker].stable() == nil {
		return nil
	}

	d := draft{table: t, Pending: &Pending{Worker: t.Workers[worker], Removes: except}}
	for _, b := range d.listDependents() {
		err = errors.Join(err, fmt.Errorf("%v names it; first deploy %s without that binding", b,
			b.worker))
	}
	return err
}

// addStores sorts the stores of r.Workers, and those in own, into r.Stores and r.Kept.
func (t *Table) addStores(r *Removal, own []string) {
	var bound []string
	for _, name := range r.Workers {
		own = append(own, keys(t.Workers[name].mapDeclared())...)
		for _, v := range t.Workers[name].Versions {
			bound = append(bound, ownStores(v.External)...)
		}
	}

	for _, store := range slices.Compact(slices.Sorted(slices.Values(append(bound, own...)))) {
		switch {
		case t.isBoundBeyond(store, r.Workers):
			r.Kept[store] = "another Worker binds it"
		case !slices.Contains(own, store):
			r.Kept[store] = "it may have existed before the Worker, or been bound by another"
		default:
			r.add(store)
		}
	}
}

// beginRemoval is undeploy for a Change with DeletesData.
func (d *draft) beginRemoval() error {
	name := d.Worker.Name
	isPreview := d.c.Preview || d.table.PreviewOf(name) != ""
	r, err := d.table.planRemoval(name, d.c.Scope, isPreview)
	if err != nil {
		return err
	}

	d.Removes = r.Workers
	*d.Worker = Worker{Name: name}
	for _, part := range d.table.parts(name) {
		d.Names.deleteSettings(part)
		delete(d.Names.Tags, part)
		delete(d.Names.Tags, part+suffixPreview)
	}
	d.forgetUnboundStores()

	for _, stale := range d.Names.noted(name + infixRemoving) {
		delete(d.Names.Tags, name+infixRemoving+stale)
	}
	d.note(removalKey(name))
	if isPreview {
		d.note(name + suffixRemovingPreview)
	}
	for _, target := range slices.Concat(r.Classes, r.Stores) {
		d.note(name + infixRemoving + target)
		delete(d.Names.Tags, name+infixLeft+target)
		if c, isClass := d.Names.Classes[target]; isClass {
			c.Deleted = true
			d.Names.Classes[target] = c
		}
	}
	return nil
}

// FinishRemoval ends the removal with a number, whose data is deleted. It forgets only unique class
// names: any other could be given again, and an import would then bring it old objects.
func (t *Table) FinishRemoval(worker string, number uint64) {
	if t.Names.Tags[removalKey(worker)] != strconv.FormatUint(number, 10) {
		return
	}

	tags := maps.Clone(t.Names.Tags)
	delete(tags, worker+suffixRemovingPreview)
	t.Names.Classes = clone(t.Names.Classes)
	for _, target := range t.Names.noted(worker + infixRemoving) {
		delete(tags, worker+infixRemoving+target)
		if t.Names.isUnique(target) {
			delete(t.Names.Classes, target)
		}
	}
	t.setTags(tags)
}
