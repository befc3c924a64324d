package plan

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Email addresses belong to a Worker and to no version, as routes do. This entry of Names.Tags
// has them sorted and separated by spaces.
const suffixEmail = "/email"

const (
	maxEmailAddresses    = 200  // of each Worker
	maxAllEmailAddresses = 2000 // each announcement has a copy of all
)

// Email replaces the email addresses of a Worker.
type Email struct {
	Addresses []string `json:"addresses"`
	// FromFile skips, with a warning, each address that the Worker cannot have.
	FromFile bool `json:"from_file,omitempty"`
	// TakeFrom names a Worker that loses those of Addresses that it has. One table has both changes:
	// between two deployments, mail would bounce or go to a catch-all.
	TakeFrom string `json:"take_from,omitempty"`
}

// EmailAddresses returns those of a Worker, sorted.
func (t *Table) EmailAddresses(worker string) []string {
	if t.Workers[worker].stable() == nil { // a stored table may have kept the entry
		return nil
	}
	return strings.Fields(t.Names.Tags[worker+suffixEmail])
}

// EmailRouter returns the addresses of all Workers.
func (t *Table) EmailRouter() EmailRouter {
	r := EmailRouter{}
	for worker := range t.Workers {
		for _, address := range t.EmailAddresses(worker) {
			r[address] = worker
		}
	}
	return r
}

// setEmail holds that each address has at most one Worker. If e is nil, the addresses stay.
func (d *draft) setEmail(e *Email) error {
	// A new Worker must not get the addresses of a removed one with its name: they were free since.
	maps.DeleteFunc(d.Names.Tags, func(key, _ string) bool {
		worker, ok := emailEntryOwner(key)
		return ok && d.table.Workers[worker].stable() == nil
	})
	if e == nil {
		return nil
	}
	if e.TakeFrom != "" {
		if err := cmp.Or(CheckName(e.TakeFrom), d.c.Scope.CheckWorker(e.TakeFrom)); err != nil {
			return err
		}
	}

	name := d.Worker.Name
	addresses, refusals := d.table.grantEmail(name, e, d.c.Scope)
	if d.preview() != "" && len(e.Addresses) > 0 {
		addresses = nil
		refusals = []error{errors.New("a preview takes no email address")}
	}
	for _, err := range refusals {
		if !e.FromFile {
			return err
		}
		d.warn("an entry of addresses has no effect: %v", err)
	}

	if e.TakeFrom != "" && e.TakeFrom != name {
		isTaken := func(address string) bool { return slices.Contains(addresses, address) }
		d.storeEmail(e.TakeFrom, slices.DeleteFunc(d.table.EmailAddresses(e.TakeFrom), isTaken))
	}
	d.storeEmail(name, addresses)
	return nil
}

func (d *draft) storeEmail(worker string, addresses []string) {
	for _, address := range d.table.EmailAddresses(worker) {
		if !slices.Contains(addresses, address) {
			d.warn("%s no longer gets the email for %s", worker, address)
		}
	}

	delete(d.Names.Tags, worker+suffixEmail)
	if len(addresses) > 0 {
		d.Names.Tags[worker+suffixEmail] = strings.Join(addresses, " ")
	}
}

// emailEntryOwner returns the Worker whose addresses a key of Names.Tags has.
func emailEntryOwner(key string) (worker string, ok bool) {
	worker, ok = strings.CutSuffix(key, suffixEmail)
	return worker, ok && isName(worker)
}

// grantEmail returns the wanted addresses that a Worker may have, and why it may not have the
// others. A list that is too long changes nothing, because mail for a dropped address would bounce.
func (t *Table) grantEmail(worker string, e *Email, s *Scope) ([]string, []error) {
	wanted := e.Addresses
	before := t.EmailAddresses(worker)
	owners := t.EmailRouter()
	if len(wanted) > maxEmailAddresses || len(owners)-len(before)+len(wanted) > maxAllEmailAddresses {
		return before, []error{fmt.Errorf("a Worker has at most %d email addresses, and a cluster "+
			"%d; use a catch-all, such as *@example.com", maxEmailAddresses, maxAllEmailAddresses)}
	}

	var granted []string
	var refusals []error
	for _, given := range wanted {
		address, err := CleanEmailAddress(given)
		if err == nil && owners[address] != worker {
			err = owners.checkFree(address, e.TakeFrom, s)
		}
		if err != nil {
			refusals = append(refusals, err)
		} else {
			granted = append(granted, address)
		}
	}

	slices.Sort(granted)
	return slices.Compact(granted), refusals
}

// checkFree refuses an address that is taken. For a deployer, it also refuses one that overlaps an
// address beyond its scope: help+x@a.test would take mail from help@a.test, and *@a.test would get
// the misspelled mail, and all of it after an undeploy.
func (r EmailRouter) checkFree(address, takeFrom string, s *Scope) error {
	if owner := r[address]; owner != "" && owner != takeFrom && s.Has(owner) {
		return fmt.Errorf("the Worker %s has the email address %s; to move it, use "+
			"`ringfence deploy --take-email-from %[1]s`", owner, address)
	}

	patterns := emailPatterns(address)
	for other, owner := range r {
		if !s.Has(owner) &&
			(slices.Contains(patterns, other) || slices.Contains(emailPatterns(other), address)) {
			return fmt.Errorf("the email address %s overlaps one of another Worker; %w", address,
				ErrScope)
		}
	}
	return nil
}
