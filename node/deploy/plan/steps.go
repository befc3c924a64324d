package plan

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// PendingTime is how long an announcement waits for its switch.
	PendingTime = 10 * time.Minute
	maxPending  = 4  // a further one ends the oldest
	maxDone     = 64 // deployments whose requests may be repeated
)

// ErrOvertaken is the error for a deployment that is no longer announced.
var ErrOvertaken = errors.New("another deployment came first, or this one took too long; " +
	"look at the deployments, and try again")

// Announce notes a deployment as pending. A repeated announcement changes nothing; if the
// deployment is complete by then, the result is nil. After an error the table is unchanged.
//
// An announcement is no lock. So one whose sender has died keeps no first attempt waiting.
func (t *Table) Announce(c *Change) (*Pending, error) {
	if c.Kind == KindUpload {
		_, err := t.KeepUpload(c)
		return nil, err
	}
	if p := t.Announced(c.ID); p != nil || t.NumberOf(c.ID) != 0 {
		return p, nil
	}
	if c.Waits && t.isBusy(c.At) {
		return nil, ErrQueued
	}
	p, err := t.draft(c)
	if err != nil {
		return nil, err
	}
	t.Pending = last(append(t.Pending, p), maxPending)
	t.changed()
	return p, nil
}

// Switch completes an announced deployment, and returns its number. It may be repeated.
func (t *Table) Switch(id string) (uint64, error) {
	if n := t.NumberOf(id); n != 0 {
		return n, nil
	}
	p := t.Announced(id)
	if p == nil {
		return 0, ErrOvertaken
	}
	t.apply(p)
	t.Head.Number++
	t.Head.Done = last(append(t.Head.Done, id), maxDone)
	// The other announcements end: they were computed from the table before. To switch to one would
	// undo this deployment, and could give a class a second secret, under which its IDs fail.
	t.Pending = slices.Delete(t.Pending, 0, len(t.Pending))
	t.changed()
	return t.Head.Number, nil
}

func (t *Table) apply(p *Pending) {
	t.Workers = clone(t.Workers)
	for name, other := range t.Workers {
		if p.removes(name) {
			delete(t.Workers, name)
		} else if p.Alone && p.Worker.IsDefault() && other.IsDefault() {
			other.Private, other.Hosts = true, nil // it had the port in an earlier session of dev
		} else if name == p.Hides {
			other.Private, other.Exposed = true, ""
		}
	}
	if old := t.Workers[p.Worker.Name]; old != nil && len(p.Worker.Versions) > 0 {
		p.Worker.Uploads = old.Uploads // one may have come since the announcement
	}
	t.Workers[p.Worker.Name], t.Names = p.Worker, p.Names
	if len(p.Worker.Versions) == 0 && len(p.Worker.Secrets)+len(p.Worker.Omitted) == 0 {
		delete(t.Workers, p.Worker.Name)
	}
	t.resolveBindings()
}

// Abort ends an announcement. It returns the deployment's number if that is complete already. If it
// returns 0, no Switch that is still on its way has an effect.
func (t *Table) Abort(id string) uint64 {
	t.drop(func(p *Pending) bool { return p.ID == id })
	return t.NumberOf(id)
}

// Expire ends the announcements whose time has passed.
func (t *Table) Expire(now int64) { t.drop(func(p *Pending) bool { return p.Expires <= now }) }

func (t *Table) drop(ends func(*Pending) bool) {
	if slices.ContainsFunc(t.Pending, ends) {
		t.Pending = slices.DeleteFunc(t.Pending, ends)
		t.changed()
	}
}

func (t *Table) changed() {
	t.Head.Revision++
	t.Head.Format = Format
}

// Announced returns a pending deployment, or nil.
func (t *Table) Announced(id string) *Pending {
	if i := slices.IndexFunc(t.Pending, func(p *Pending) bool { return p.ID == id }); i >= 0 {
		return t.Pending[i]
	}
	return nil
}

// NumberOf returns the number of a recent deployment that is complete, or 0.
func (t *Table) NumberOf(id string) uint64 {
	if i := slices.Index(t.Head.Done, id); i >= 0 {
		return t.Head.Number - uint64(len(t.Head.Done)-1-i)
	}
	return 0
}

// Adopt adds the names of another cluster, whose objects are imported. It refuses a class that has
// another secret here: the IDs that one of the clusters has given out would fail.
func (t *Table) Adopt(other Names) error {
	n, workflows := t.Names.clone(), t.mapWorkflowOwners()
	reserved := n.Reservations()
	for _, name := range keys(other.Classes) {
		if worker := workflows[name]; worker != "" {
			return fmt.Errorf("class %s is a workflow of the Worker %s here; import before the "+
				"first deployment", name, worker)
		}
		theirs := other.Classes[name]
		if c, ok := reserved[name]; ok && c.Worker != theirs.Worker {
			return fmt.Errorf("class %s is reserved for the Worker %s here; run `move release` "+
				"first", name, c.Worker)
		}
		ours, known := n.Classes[name]
		twin := n.live(theirs.Worker)[theirs.Export] != "" && !theirs.Deleted
		if known && !bytes.Equal(ours.Secret, theirs.Secret) || !known && twin {
			return fmt.Errorf("class %s has other IDs here; import before the first deployment",
				name)
		}
		if !known {
			n.Classes[name] = theirs
		}
	}
	for key, tag := range other.Tags {
		worker, _, _ := strings.Cut(key, "/") // see suffixSockets
		if n.Tags[key] == "" && len(t.Names.live(worker)) == 0 && !other.isLocalNote(key) {
			n.Tags[key] = tag
		}
	}
	n.OldIDs = slices.Compact(slices.Sorted(slices.Values(append(n.OldIDs, other.OldIDs...))))
	if max(len(n.Classes), len(n.OldIDs)) > MaxClasses {
		return errClasses
	}
	marked := len(n.OldIDs) > len(t.Names.OldIDs)
	if marked && t.Head.Number > 0 { // the import waits until all processes report this number
		t.Head.Number++
		t.Head.Done = last(append(t.Head.Done, "import"), maxDone)
	}
	if marked || len(n.Classes) > len(t.Names.Classes) || len(n.Tags) > len(t.Names.Tags) {
		t.Names, t.Pending = n, nil
		t.changed()
	}
	return nil
}

// Report is what a process says about itself.
type Report struct {
	Process string `json:"process"` // the ID of a node, or the name of a gateway
	Number  uint64 `json:"number"`  // of the table that it runs
	// Loaded has the announcements that it has tried, by ID: why it could not load one, or "".
	Loaded map[string]string `json:"loaded"`
}

// LoadError says why a process cannot load an announced version.
type LoadError struct{ Process, Why string }

func (e *LoadError) Error() string { return fmt.Sprintf("%s cannot load it: %s", e.Process, e.Why) }

// Await returns the processes that have not loaded an announcement yet. The error is that of one
// that cannot: the deployment must not switch then.
func Await(reports []Report, id string) (missing []string, _ error) {
	for _, r := range reports {
		switch why, tried := r.Loaded[id]; {
		case !tried:
			missing = append(missing, r.Process)
		case why != "":
			return nil, &LoadError{r.Process, why}
		}
	}
	return missing, nil
}

// Behind returns the processes that run a table before number.
func Behind(reports []Report, number uint64) (missing []string) {
	for _, r := range reports {
		if r.Number < number {
			missing = append(missing, r.Process)
		}
	}
	return missing
}
