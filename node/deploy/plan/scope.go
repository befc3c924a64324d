package plan

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// Scope limits a deployer to its Workers. A nil Scope is that of an admin.
//
// Deployed code reaches whatever its Worker binds, and gets the visitors of its routes. So a
// deployer may not add a binding or a route that reaches into another Worker. What a running
// version has already, an admin has allowed.
type Scope struct {
	Workers []string `json:"workers"` // names, or prefixes: see IsPrefix
	// Free are stores, as ListStores names them, in which nobody else has left data.
	Free []string `json:"free,omitempty"`
}

// ErrScope is in every refusal that an admin would not get.
var ErrScope = errors.New("that needs an admin")

// Has reports whether a Worker is within the scope.
func (s *Scope) Has(worker string) bool {
	return s == nil ||
		slices.ContainsFunc(s.Workers, func(entry string) bool { return covers(entry, worker) })
}

// CheckWorker returns an error unless a Worker is within the scope.
func (s *Scope) CheckWorker(worker string) error {
	if s.Has(worker) {
		return nil
	}
	return fmt.Errorf("the token is for %s, not for %.100s; %w", strings.Join(s.Workers, ", "),
		worker, ErrScope)
}

// A Claim says whose a store is, from a deployer's point of view.
type Claim int

// The claims.
const (
	Unbound Claim = iota // no version that is kept names it
	Own
	Foreign
)

// listStores returns the stores that a binding reaches: see ListStores.
func listStores(b binding.Binding) (all []string) {
	if b.Kind == binding.Workflow {
		return []string{binding.NameWorkflowClass(b.Target)}
	}
	for _, queue := range b.ListQueues() { // with the dead-letter queue
		all = append(all, binding.ClassQueue+"/"+queue)
	}
	if all == nil && b.Object() != "" {
		return []string{b.Object()}
	}
	return all
}

// ListStores returns the stores that some bindings reach, as Class/Key, sorted. The runs of a
// workflow count as one store, which has just the name of their class.
func ListStores(bindings []binding.Binding) (all []string) {
	for _, b := range bindings {
		all = append(all, listStores(b)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (v *Version) reaches(store string) bool {
	return slices.ContainsFunc(v.External, func(b binding.Binding) bool {
		return slices.Contains(listStores(b), store)
	})
}

// FindClaim says whose a store is. One that an admin has bound to both sides is the deployer's too,
// since its code reaches all of it. That does not hold for a queue: a producer cannot purge it.
// Nor does it for a workflow: only the code that declares it sees what its runs have stored.
func (t *Table) FindClaim(s *Scope, store string) Claim {
	var running, kept, foreign bool
	isWorkflow := binding.IsWorkflowClass(store)
	declares := func(b binding.Binding) bool {
		return b.DeclaresWorkflow() && binding.NameWorkflowClass(b.Target) == store
	}
	for name, w := range t.Workers {
		for i := range w.Versions {
			switch v := &w.Versions[i]; {
			case !v.reaches(store):
			case !s.Has(name):
				foreign = true
			case isWorkflow && !slices.ContainsFunc(v.External, declares):
			default:
				kept, running = true, running || slices.Contains(w.Running(), v)
			}
		}
	}
	switch {
	case foreign && (!running || isWorkflow || strings.HasPrefix(store, binding.ClassQueue+"/")):
		return Foreign
	case kept:
		return Own
	}
	return Unbound
}

// checkScope refuses a draft that takes its Worker beyond the sender's scope.
func (d *draft) checkScope() error {
	s := d.c.Scope
	if s == nil {
		d.warnOfDeployers()
		return nil
	}
	if d.Hides != "" && !s.Has(d.Hides) {
		return fmt.Errorf("it would make another Worker private; %w", ErrScope)
	}
	before := d.table.Workers[d.Worker.Name]
	if before == nil {
		before = new(Worker)
	}
	for _, v := range d.Worker.Running() {
		if err := errors.Join(d.checkReach(v, before), d.checkGoClasses(v, before)); err != nil {
			return err
		}
	}
	return cmp.Or(d.checkAllHosts(before), d.checkOverlaps(before))
}

// checkAllHosts refuses a new route that names no domain. It would get the visitors of each site
// that the cluster does not serve yet, with their cookies.
func (d *draft) checkAllHosts(before *Worker) error {
	if d.Worker.IsDefault() && !before.IsDefault() {
		return fmt.Errorf("it would get the requests of all other hosts, so give it routes with "+
			"a domain; otherwise %w", ErrScope)
	}

	for _, c := range d.listNewClaims(before) {
		if c.getDomain() == "" {
			return fmt.Errorf("the route %v names no domain; %w", c.Route, ErrScope)
		}
	}
	return nil
}

func (d *draft) checkReach(v *Version, before *Worker) error {
	s := d.c.Scope
	for _, b := range v.External {
		named := b.FindWorker()
		isSame := func(o binding.Binding) bool {
			return o.Kind == b.Kind && o.Target == b.Target && o.Export == b.Export &&
				o.FindWorker() == named
		}
		if (named != "" || b.Kind.NamesWorker()) && !s.Has(named) && !before.runsWith(isSame) {
			return fmt.Errorf("%s reaches the Worker %s for the first time; %w", b.Describe(),
				named, ErrScope)
		}
		for i, store := range listStores(b) {
			// The place counts: whoever may send dead letters to a queue may not consume it. And
			// whoever may bind a workflow may not declare it.
			if before.runsWith(func(o binding.Binding) bool {
				return o.Kind == b.Kind && slices.Index(listStores(o), store) == i &&
					(o.DeclaresWorkflow() || !b.DeclaresWorkflow())
			}) {
				continue
			}
			switch claim := d.table.FindClaim(s, store); {
			case claim == Foreign:
				return fmt.Errorf("%s reaches %s, which another Worker uses; %w", b.Describe(),
					store, ErrScope)
			case d.Names.Tags[d.preview()+infixMade+store] != "": // it has bound it before
			case claim == Unbound && !slices.Contains(s.Free, store):
				return fmt.Errorf("%s reaches %s, which has data from elsewhere; %w", b.Describe(),
					store, ErrScope)
			}
		}
	}
	return nil
}

// runsWith reports whether a running version has such a binding.
func (w *Worker) runsWith(matches func(binding.Binding) bool) bool {
	return slices.ContainsFunc(w.Running(), func(v *Version) bool {
		return slices.ContainsFunc(v.External, matches)
	})
}

// checkGoClasses checks the bindings to classes that the scope does not have. checkReach has seen
// those that name a Worker.
func (d *draft) checkGoClasses(v *Version, before *Worker) error {
	for _, name := range keys(v.Bindings) {
		class := v.Bindings[name]
		owner := d.Names.Classes[class].Worker
		namesOwner := slices.ContainsFunc(v.External, func(b binding.Binding) bool {
			return b.Kind == binding.Object && b.Name == name && b.Target == owner
		})
		wasBound := slices.ContainsFunc(before.Running(), func(o *Version) bool {
			return slices.Contains(slices.Collect(maps.Values(o.Bindings)), class)
		})
		if !d.c.Scope.Has(owner) && !namesOwner && !wasBound {
			return fmt.Errorf("the binding %s reaches the Go class %s for the first time; %w", name,
				class, ErrScope)
		}
	}
	return nil
}

// checkOverlaps refuses a new route that shares a URL with one of another Worker. OtherHosts is no
// route in this sense: it has only what nobody has claimed.
func (d *draft) checkOverlaps(before *Worker) error {
	taken := d.listTaken()
	for _, c := range d.listNewClaims(before) {
		for _, other := range taken {
			if other.Route != otherHosts && !d.c.Scope.Has(other.worker) &&
				c.Overlaps(other.Route) {
				return fmt.Errorf("the route %v overlaps one of another Worker; %w", c.Route,
					ErrScope)
			}
		}
	}
	return nil
}

// listNewClaims leaves out the Worker's own host, which comes with its name.
func (d *draft) listNewClaims(before *Worker) []*claim {
	return slices.DeleteFunc(d.Worker.listClaims(), func(c *claim) bool {
		return c.Route == otherHosts || c.String() == d.Names.FindOwnHost(d.Worker) ||
			before != nil && slices.Contains(before.Hosts, c.String())
	})
}

// checkConsoleHost refuses a new route for the cluster's own name. One with a wildcard is fine: the
// web port asks no Worker about that name.
func (d *draft) checkConsoleHost() error {
	for _, c := range d.listNewClaims(d.table.Workers[d.Worker.Name]) {
		if !c.wildHost && c.host == d.c.ConsoleHost {
			return fmt.Errorf("the console has the host %s; give the Worker another one", c.host)
		}
	}
	return nil
}

// warnOfDeployers names the stores that a new binding shares with code from a deployer. That may
// have bound an empty store in order to read later what is put there.
func (d *draft) warnOfDeployers() {
	if d.c.Code == nil {
		return
	}
	for _, store := range ListStores(d.c.Code.External) {
		if d.table.Workers[d.Worker.Name].keeps(store) {
			continue
		}
		for _, name := range keys(d.table.Workers) {
			v := d.table.Workers[name].stable()
			if v != nil && v.reaches(store) && strings.HasPrefix(v.By, "deployer/") {
				d.warn("%s is shared with the Worker %s, so %s can use it too", store, name, v.By)
			}
		}
	}
}

// keeps reports whether a version of w reaches a store. w may be nil.
func (w *Worker) keeps(store string) bool {
	return w != nil &&
		slices.ContainsFunc(w.Versions, func(v Version) bool { return v.reaches(store) })
}

// Narrow removes all that is beyond a scope from a table that Redacted has returned.
func (t *Table) Narrow(s *Scope) {
	maps.DeleteFunc(t.Workers, func(name string, _ *Worker) bool { return !s.Has(name) })
	t.Names.Narrow(s)
}

// Narrow removes all that is beyond a scope from names that nobody shares.
func (n *Names) Narrow(s *Scope) {
	maps.DeleteFunc(n.Classes, func(_ string, c Class) bool { return !s.Has(c.Worker) })
	maps.DeleteFunc(n.Tags, func(key, _ string) bool {
		worker, _, _ := strings.Cut(key, "/") // see suffixSockets
		return !s.Has(worker)
	})
	n.OldIDs = slices.DeleteFunc(n.OldIDs, func(class string) bool {
		_, has := n.Classes[class]
		return s != nil && !has
	})
}

// ListTailed returns the names under which the events of a scope's Workers and classes are
// recorded. Workers and classes share those names, so one that another Worker has too is left out.
func (t *Table) ListTailed(s *Scope) []string {
	names, owners := slices.Clone(t.Expand(s).Workers), t.mapWorkflowOwners()
	for name, c := range t.Names.Classes {
		owners[name] = c.Worker
	}
	for name, worker := range owners {
		if s.Has(worker) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		worker, isClass := owners[name]
		return isClass && !s.Has(worker) || t.Workers[name] != nil && !s.Has(name)
	})
}

// OwnClasses returns the classes that the Workers of a scope declare, and those of their workflows'
// runs, sorted. A binding to another Worker's class or workflow does not count. Nor does a class
// that is only named like a workflow's: another Worker may have left runs there.
func (t *Table) OwnClasses(s *Scope) []string {
	owners := t.mapWorkflowOwners()
	for name, c := range t.Names.Classes {
		if c.Worker != "" && !c.Deleted && !binding.IsWorkflowClass(name) {
			owners[name] = c.Worker
		}
	}

	maps.DeleteFunc(owners, func(_, worker string) bool { return !s.Has(worker) })
	return keys(owners)
}
