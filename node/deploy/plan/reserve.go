package plan

import (
	"encoding/hex"
	"maps"
	"strings"
)

// A reservation keeps a name in the cluster for a class that is not deployed yet. Objects are
// uploaded under that name days ahead. Without it, the next Worker with such a class would get
// them, and fire their alarms.
//
// It is an entry of Names.Tags. The key is the Worker, this infix and the name. The value is the
// class's secret in hexadecimal, a space and its export.
// An entry of Names.Classes would not do: the Worker's migrations would rename or delete it.
const infixReserved = "/reserved/"

// Reservations returns the reserved classes, by their names in the cluster.
func (n Names) Reservations() map[string]Class {
	all := map[string]Class{}
	for _, key := range keys(n.Tags) {
		worker, name, ok := strings.Cut(key, infixReserved)
		if _, isGiven := n.Classes[name]; !ok || isGiven { // a stored table may have both
			continue
		}

		digits, export, _ := strings.Cut(n.Tags[key], " ")
		secret, _ := hex.DecodeString(digits) // setReservation has written them
		all[name] = Class{Worker: worker, Export: export, Secret: secret}
	}
	return all
}

func (n Names) setReservation(name string, c Class) {
	n.Tags[c.Worker+infixReserved+name] = hex.EncodeToString(c.Secret) + " " + c.Export
}

// reservedName returns the name that is reserved for a class of a Worker, or "".
func (n Names) reservedName(worker, class string) string {
	all := n.Reservations()
	for _, name := range keys(all) {
		if c := all[name]; c.Worker == worker && c.Export == class {
			return name
		}
	}
	return ""
}

// RedactedTags returns a copy of Tags without the secrets of reservations.
func (n Names) RedactedTags() map[string]string {
	tags := clone(n.Tags)
	for key, value := range tags {
		if strings.Contains(key, infixReserved) {
			_, export, _ := strings.Cut(value, " ")
			tags[key] = " " + export
		}
	}
	return tags
}

// Reserve reserves a name and a secret for each of code.Exports that the Worker lacks. It also
// reads GoClasses and Reserved. seed is random. It may be repeated.
func (t *Table) Reserve(worker string, code *Code, seed []byte) error {
	if err := CheckName(worker); err != nil {
		return err
	}

	n := t.Names.clone()
	live := n.live(worker)
	for _, class := range code.Exports {
		if live[class] != "" || n.reservedName(worker, class) != "" {
			continue
		}
		if len(n.Classes)+len(n.Reservations()) >= MaxClasses {
			return errClasses
		}

		name := n.freeName(worker, class, code)
		n.setReservation(name, Class{Worker: worker, Export: class, Secret: classSecret(seed, name)})
	}
	t.setTags(n.Tags)
	return nil
}

// Release ends the reservations of a Worker. It may be repeated.
func (t *Table) Release(worker string) {
	tags := clone(t.Names.Tags)
	maps.DeleteFunc(tags, func(key, _ string) bool {
		return strings.HasPrefix(key, worker+infixReserved)
	})
	t.setTags(tags)
}

// setTags ends all announcements if the tags change, because a switch would restore the old ones.
func (t *Table) setTags(tags map[string]string) {
	if !maps.Equal(tags, t.Names.Tags) {
		t.Names.Tags = tags
		t.Pending = nil
		t.changed()
	}
}

// createClass returns the name and the entry of a new class. It uses up the class's reservation.
func (m *migrator) createClass(class string) (string, Class) {
	if m.preview() != "" {
		return m.uniqueClass(class)
	}

	worker := m.Worker.Name
	reserved := m.Names.Reservations()
	if name := m.Names.reservedName(worker, class); name != "" {
		delete(m.Names.Tags, worker+infixReserved+name)
		return name, Class{Worker: worker, Secret: reserved[name].Secret, Implicit: true}
	}

	name := m.Names.freeName(worker, class, m.code)
	if other, ok := reserved[class]; ok && m.c.Scope.Has(other.Worker) {
		m.warn("class %s starts empty, as %s: the uploaded objects of %[1]s are reserved for the "+
			"Worker %[3]s", class, name, other.Worker)
	}
	return name, Class{Worker: worker, Secret: m.secret(name), Implicit: true}
}

// warnOfUnusedReservations names the uploaded classes that the deployment leaves without code.
func (m *migrator) warnOfUnusedReservations() {
	all := m.Names.Reservations()
	for _, name := range keys(all) {
		if c := all[name]; c.Worker == m.Worker.Name {
			m.warn("the uploaded objects of %s stay unused: this version creates no class %s", name,
				c.Export)
		}
	}
}
