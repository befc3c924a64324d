package plan

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Migration is an entry of `migrations` in a Wrangler file.
type Migration struct {
	Tag         string            `json:"tag"`
	New         []string          `json:"new,omitempty"`     // new_classes and new_sqlite_classes
	Renamed     map[string]string `json:"renamed,omitempty"` // the new name by the old one
	Deleted     []string          `json:"deleted,omitempty"`
	Transferred []string          `json:"transferred,omitempty"` // the classes that would receive
}

// Declared is an entry of `exports` in a Wrangler file, of the type durable-object.
type Declared struct {
	// State is empty, created, deleted, renamed, transferred or expecting-transfer.
	State     string `json:"state,omitempty"`
	RenamedTo string `json:"renamed_to,omitempty"`
}

// migrator applies a project's migrations to the classes of its Worker.
type migrator struct {
	*draft
	code *Code
	// live has the names in the cluster by those in the code. A new class has none until all
	// migrations are applied. So a new cluster gets no names for classes that are long gone.
	live    map[string]string
	before  map[string]string // live, before the change
	deleted []string          // names in the code
	listed  []string          // classes that a migration creates
	pending []Migration       // the one that is being applied, and those after it
	history history
	isFirst bool // the Worker has had no code, class or migration, so it has no objects to lose
}

// migrate sets the classes and bindings of v, and reports whether the Worker's classes change.
func (d *draft) migrate(code *Code, v *Version) (changed bool, err error) {
	d.takeOver(code)
	name := d.Worker.Name
	before, tag := d.Names.live(name), d.Names.Tags[name]
	m := migrator{draft: d, code: code, live: clone(before), before: before,
		history: d.Names.history(name)}
	w := d.table.Workers[name]
	m.isFirst = tag == "" && len(before) == 0 && (w == nil || w.stable() == nil)
	if len(code.Migrations) > 0 && len(code.Declared) > 0 {
		return false, errors.New("it has both migrations and exports; keep one of the two")
	}
	for _, step := range []func() error{m.applyList, m.applyDeclared, m.addBound} {
		if err := step(); err != nil {
			return false, err
		}
	}
	if v.Classes, err = m.served(); err != nil {
		return false, err
	}
	if v.Bindings, err = m.bindings(v.Classes); err != nil {
		return false, err
	}
	if len(d.Names.Classes) > MaxClasses {
		return false, errClasses
	}
	m.warnOfUnusedReservations()
	d.Names.storeHistory(name, m.history)
	return tag != d.Names.Tags[name] || !maps.Equal(before, d.Names.live(name)), nil
}

// applyList applies the migrations after the last one that the cluster has seen.
func (m *migrator) applyList() error {
	list, tag := m.code.Migrations, m.Names.Tags[m.Worker.Name]
	applied := slices.IndexFunc(list, func(e Migration) bool { return e.Tag == tag }) + 1
	m.history.fill(list[:applied])
	if err := m.checkTags(); err != nil {
		return err
	}

	pending, err := m.skipReplay(list[applied:], applied > 0)
	if err != nil {
		return err
	}

	for i, e := range pending {
		m.pending = pending[i:]
		if err := m.apply(&e); err != nil {
			return fmt.Errorf("migration %q: %w", e.Tag, err)
		}
		m.Names.Tags[m.Worker.Name] = e.Tag
	}
	m.pending = nil
	m.history.add(pending)
	if m.dev {
		m.replaceTaken()
	}
	return nil
}

// replaceTaken creates anew the classes that takeOver has given to another Worker. Their migrations
// count as applied, so nothing else would.
func (m *migrator) replaceTaken() {
	classes := classesAfter(m.code.Migrations)
	for _, c := range m.Names.Classes {
		taken := c.Worker != m.Worker.Name && slices.Contains(classes, c.Export)
		if _, exists := m.live[c.Export]; taken && !exists && m.exports(c.Export) {
			m.live[c.Export], m.listed = "", append(m.listed, c.Export)
		}
	}
}

// classesAfter returns the names that migrations give to a class, and do not vacate again.
func classesAfter(list []Migration) (classes []string) {
	for _, e := range list {
		classes = slices.DeleteFunc(classes, func(class string) bool {
			return slices.Contains(e.Deleted, class) || e.Renamed[class] != ""
		})
		classes = append(classes, e.filled()...)
	}
	return classes
}

func (m *migrator) apply(e *Migration) error {
	var errs []error
	for _, class := range e.Transferred {
		errs = append(errs, m.transfer(class))
	}
	for _, class := range e.Deleted {
		m.assumeClass(class, "deletes")
		if !m.delete(class) {
			errs = append(errs, m.refuse("there is no class %s to delete; %s", class,
				m.misfit("take it out")))
		}
	}
	for _, class := range keys(e.Renamed) {
		m.assumeClass(class, "renames")
	}
	errs = append(errs, m.rename(e.Renamed))
	for _, class := range e.New {
		if name, exists := m.live[class]; !exists {
			m.live[class] = ""
		} else if !m.Names.Classes[name].Implicit && !m.dev {
			errs = append(errs, fmt.Errorf("class %s exists already; %s", class,
				m.misfit("take it out")))
		}
		m.listed = append(m.listed, class)
	}
	return errors.Join(errs...)
}

// remedy returns the advice for a migration that does not fit the Worker's classes. A preview with
// a past is not told to edit its migrations, because production needs them as they are.
func (m *migrator) remedy(edit string) string {
	if m.preview() == "" || m.isFirst {
		return edit
	}
	return "the preview's classes come from other migrations, as after a rebase, so remove it " +
		"with `ringfence undeploy " + m.preview() + " --delete-data --yes`, and deploy it again"
}

func (m *migrator) transfer(class string) error {
	return m.refuse("the transfer of class %s is not supported by Ringfence; to keep its objects, "+
		"leave the class in its Worker, and bind it with script_name; a new class would be empty",
		class)
}

func (m *migrator) delete(class string) bool {
	name, exists := m.live[class]
	if name != "" {
		c := m.Names.Classes[name]
		c.Deleted = true
		m.Names.Classes[name], m.Deleted = c, append(m.Deleted, name)
	}
	delete(m.live, class)
	m.deleted = append(m.deleted, class)
	return exists
}

// rename renames all classes at once, so two may swap their names.
func (m *migrator) rename(renamed map[string]string) error {
	next := clone(m.live)
	maps.DeleteFunc(next, func(class, _ string) bool { return renamed[class] != "" })
	for _, from := range keys(renamed) {
		to := renamed[from]
		name, exists := m.live[from]
		switch _, taken := next[to]; {
		case to == "":
			return fmt.Errorf("class %s is renamed, but gets no name; give it one", from)
		case !exists:
			return m.refuse("there is no class %s to rename; %s", from, m.misfit("take it out"))
		case taken:
			return m.refuse("class %s cannot become %s, which exists; %s", from, to,
				m.remedy("if this rename is new, choose another name, or first rename "+to+
					"; otherwise "+adviceOnOld))
		}
		next[to] = name
	}
	m.live = next
	return nil
}

// applyDeclared makes the classes what `exports` says. Entries that are fulfilled do nothing.
func (m *migrator) applyDeclared() error {
	var errs []error
	var created []string
	renamed := map[string]string{}
	for _, class := range keys(m.code.Declared) {
		switch e := m.code.Declared[class]; e.State {
		case "", "created":
			created = append(created, class)
		case "deleted":
			m.delete(class)
		case "renamed":
			if _, exists := m.live[class]; exists {
				renamed[class] = e.RenamedTo
				errs = append(errs, m.checkDeclaredRename(class, e.RenamedTo))
				m.history.addMove(move{From: class, To: e.RenamedTo})
			} else {
				m.history.fillMove(move{From: class, To: e.RenamedTo}, len(m.history.Moves))
			}
		case "transferred", "expecting-transfer":
			errs = append(errs, m.transfer(class))
		default:
			errs = append(errs, fmt.Errorf("class %s has the state %.40q in exports; use created, "+
				"deleted or renamed", class, e.State))
		}
	}
	errs = append(errs, m.rename(renamed))
	for _, class := range created {
		if _, exists := m.live[class]; !exists {
			errs = append(errs, m.checkDeclaredClass(class))
			m.live[class] = ""
		}
	}
	m.listed = append(m.listed, created...)
	return errors.Join(errs...)
}

// addBound creates the classes that only a binding asks for.
func (m *migrator) addBound() error {
	for _, binding := range keys(m.code.Bindings) {
		class := m.code.Bindings[binding]
		if _, exists := m.live[class]; exists {
			continue
		}
		toGo := !m.exports(class) && slices.Contains(m.code.GoClasses, class)
		isDeleted := slices.Contains(m.deleted, class) && !toGo
		if isDeleted && m.c.offline && len(m.code.Migrations) > 0 {
			m.warn("class %s is deleted, but the binding %s names it; the deployment fails unless "+
				"the cluster has applied that migration", class, binding)
		} else if isDeleted {
			if err := m.refuse("class %s is deleted, but the binding %s names it; to keep its "+
				"objects, take the deletion out, or else remove the binding too", class,
				binding); err != nil {
				return err
			}
		} else if !toGo {
			if err := m.checkImplicit(binding, class); err != nil {
				return err
			}
		}
		if m.exports(class) {
			m.live[class] = ""
		}
	}
	return nil
}

func (m *migrator) exports(class string) bool { return slices.Contains(m.code.Exports, class) }

// served names the new classes, and returns those that the version runs.
func (m *migrator) served() (map[string]string, error) {
	served := map[string]string{}
	var errs []error
	for _, class := range keys(m.live) {
		name := m.live[class]
		if !m.exports(class) {
			errs = append(errs, m.gone(class, name))
			if name == "" {
				continue
			}
		}
		c := m.Names.Classes[name]
		if name == "" {
			name, c = m.createClass(class)
		}
		c.Export, c.Implicit = class, c.Implicit && !slices.Contains(m.listed, class)
		m.Names.Classes[name] = c
		if m.exports(class) {
			served[name] = class
		}
		if slices.Contains(m.code.GoClasses, name) {
			m.warn("a node has a Go class %s, which runs in place of class %s; rename the Go class",
				name, class)
		}
	}
	return served, errors.Join(errs...)
}

// isRunning reports whether the Worker serves a class of the cluster before the change.
func (m *migrator) isRunning(name string) bool {
	w := m.table.Workers[m.Worker.Name]
	return w != nil && slices.ContainsFunc(w.Running(),
		func(v *Version) bool { return v.Classes[name] != "" })
}

// gone judges a class that the code does not export.
func (m *migrator) gone(class, name string) error {
	switch {
	case m.c.offline && !m.isBound(class):
		m.warn("the code does not export class %s, which the Wrangler file declares; the "+
			"deployment fails unless the cluster has that class, without objects", class)
		return nil
	case name == "" || m.Names.Classes[name].Export != class:
		return m.refuse("the code does not export class %s, which the Wrangler file declares; "+
			"export it from the main module", class)
	case slices.Contains(m.code.Empty, name) && m.c.Scope != nil && m.isRunning(name):
		// Empty is only the sender's word, and the right to list objects must allow no change.
		return fmt.Errorf("the code no longer exports class %s; export it, or delete it in the "+
			"Wrangler file's migrations or exports; otherwise %w", class, ErrScope)
	case slices.Contains(m.code.Empty, name):
		return nil
	case len(m.code.Declared) > 0:
		return m.refuse(`class %s has objects, but the code does not export it; export it, or add `+
			`%[1]q: {"type": "durable-object", "state": "deleted"} to exports, or the state `+
			`"renamed" with "renamed_to"`, class)
	}
	return m.refuse(`class %s has objects, but the code does not export it; export it, or add the `+
		`migration {"tag": %q, "deleted_classes": [%[1]q]}, or one with "renamed_classes": `+
		`[{"from": %[1]q, "to": …}]`, class, m.freeTag())
}

func (m *migrator) freeTag() string {
	for n := len(m.code.Migrations) + 1; ; n++ {
		tag := fmt.Sprint("v", n)
		if !m.history.has(tag) {
			return tag
		}
	}
}

// bindings returns the name in the cluster for each binding.
func (m *migrator) bindings(served map[string]string) (map[string]string, error) {
	names := map[string]string{}
	for name, class := range served {
		names[class] = name
	}
	out := map[string]string{}
	for _, binding := range keys(m.code.Bindings) {
		class := m.code.Bindings[binding]
		if out[binding] = names[class]; out[binding] != "" {
			continue
		}
		if !slices.Contains(m.code.GoClasses, class) {
			return nil, fmt.Errorf("the binding %s names class %s, which the code does not "+
				"export and no node has; export it from the main module", binding, class)
		}
		if _, known := m.Names.Classes[class]; !known {
			m.Names.Classes[class] = Class{Secret: m.secret(class)}
		}
		out[binding] = class
	}
	return out, nil
}
