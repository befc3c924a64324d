package plan

import (
	"fmt"
	"maps"
	"slices"
)

// A migration runs once. If it ran again, it would delete or rename the class that has taken the
// name since, or put an empty class in the place of a renamed one. So a list that was reverted,
// reordered or tagged anew changes no live class, and no advice removes what prevents that.

func (m *migrator) isLive(class string) bool {
	_, exists := m.live[class]
	return exists
}

// checkTags refuses a list whose tags do not tell its migrations apart. A new tag would run a copy
// again, if not on this Worker then on another with the same list, such as production.
func (m *migrator) checkTags() error {
	const remedy = "remove the copy, which would run again under a new tag, and give a tag of " +
		"its own only to a migration that is meant to run now"
	seen := map[string]bool{}
	for i, e := range m.code.Migrations {
		switch {
		case e.Tag == "" || len(e.Tag) > 255:
			return fmt.Errorf("migration %d has the tag %.40q; give each a short tag of its own",
				i+1, e.Tag)
		case seen[e.Tag] && m.history.has(e.Tag):
			return fmt.Errorf("migration %d repeats the tag %q, which was applied already; %s",
				i+1, e.Tag, remedy)
		case seen[e.Tag]:
			return fmt.Errorf("migration %d repeats the tag %q; %s", i+1, e.Tag, remedy)
		}
		seen[e.Tag] = true
	}
	return nil
}

// skipReplay returns the pending migrations that may run. Where a cluster refuses, dev skips some.
func (m *migrator) skipReplay(pending []Migration, isTagListed bool) ([]Migration, error) {
	tag := m.Names.Tags[m.Worker.Name]
	count, cause := 0, ""
	for i, e := range pending {
		if m.history.has(e.Tag) {
			count = i + 1
			cause = fmt.Sprintf("migration %q was applied before the last one, %q", e.Tag, tag)
		}
	}
	isLost := tag != "" && !isTagListed && len(pending) > 0
	if isLost {
		count = len(pending)
		cause = fmt.Sprintf("the last migration that was applied, %q, is not in the project", tag)
	}

	switch harm := m.harmOf(pending[:count]); {
	case harm == "" && isLost:
		m.warn("%s; applying all", cause)
	case harm == "":
	case m.dev:
		m.warn("%s; skipping the migrations that would %s", cause, harm)
		m.skip(pending[:count])
		pending = pending[count:]
	case isLost:
		return nil, fmt.Errorf("%s, and starting over would %s; %s", cause, harm, m.remedy(
			fmt.Sprintf(`add {"tag": %q} at the end of migrations, and put only new ones after it`,
				tag)))
	default:
		return nil, fmt.Errorf("%s, and repeating it would %s; %s", cause, harm, m.remedy(
			fmt.Sprintf(`move %q to the end of migrations, or add {"tag": %[1]q} there if it is `+
				`missing, and put only new ones with new tags after it`, tag)))
	}
	return pending, m.checkRepeats(pending)
}

// harmOf says what running migrations again would do to a live class, or returns "".
func (m *migrator) harmOf(list []Migration) string {
	if a, ok := m.firstLiveMove(list); ok {
		return a.String()
	}

	for _, e := range list {
		for _, class := range e.filled() {
			name, exists := m.live[class]
			if now, _ := m.successor(class); now != "" {
				return fmt.Sprintf("create an empty class %s, whose objects are now in %s",
					class, now)
			} else if exists && !m.Names.Classes[name].Implicit && !m.dev {
				return fmt.Sprintf("create class %s, which exists", class)
			}
		}
	}
	return ""
}

// firstLiveMove returns the first move of a class that the Worker has before the change.
func (m *migrator) firstLiveMove(list []Migration) (move, bool) {
	for _, e := range list {
		for _, a := range e.moves() {
			if m.before[a.From] != "" {
				return a, true
			}
		}
	}
	return move{}, false
}

// filled returns the names that have a class after the migration.
func (e *Migration) filled() []string {
	return append(slices.Sorted(maps.Values(e.Renamed)), e.New...)
}

// skip counts migrations as applied, and only creates the missing classes that they would leave.
func (m *migrator) skip(list []Migration) {
	for _, class := range classesAfter(list) {
		if !m.isLive(class) && m.exports(class) {
			m.live[class], m.listed = "", append(m.listed, class)
		}
	}
	m.history.fill(list)
	m.Names.Tags[m.Worker.Name] = list[len(list)-1].Tag
}

// checkRepeats refuses to replace a live class by a move that may be an old one under a new tag.
// The code and its bindings fit both classes, so nothing else would notice. With a partial history,
// any move may be an old one, unless the code has given up the class too.
func (m *migrator) checkRepeats(pending []Migration) error {
	after := classesAfter(pending)
	for i, e := range pending {
		for _, a := range e.moves() {
			if m.before[a.From] != "" && m.history.IsPartial && m.exports(a.From) {
				return m.refuse("migration %q would %s, and the Worker has had too many "+
					"migrations to tell whether it is an old one; %s", e.Tag, a,
					m.remedy(adviceOnOld+"; if it is new, stop exporting "+a.From+" in the same "+
						"deployment, and reuse the name only in a later one"))
			}
			if m.before[a.From] == "" {
				continue
			}
			if !slices.Contains(after, a.From) {
				if a.To == "" && m.exports(a.From) && m.mayRepeat(a) {
					return m.refuse("migration %q would %s, which the code still exports, and may "+
						"be an old one; %s", e.Tag, a,
						m.remedy(adviceOnOld+"; if it is new, stop exporting "+a.From))
				}
				continue
			}
			isOlderClass := a.To == "" && m.Names.Classes[m.before[a.From]].Implicit &&
				slices.Contains(classesAfter(pending[:i]), a.From)
			if isOlderClass || m.mayRepeat(a) {
				return m.refuse("migration %q would %s and put another in its place, but may be "+
					"an old one; %s", e.Tag, a, m.remedy(adviceOnOld+"; if it is new, vacate the "+
					"name "+a.From+" in one deployment, and reuse it in the next"))
			}
		}
	}
	return nil
}

const adviceOnOld = `leave only the "tag" in each migration that the classes already reflect`

// mayRepeat reports whether the same move was applied, and the tags do not tell the two apart.
func (m *migrator) mayRepeat(a move) bool {
	isUntagged := standInTag.MatchString(a.Tag)
	for _, old := range m.history.Moves {
		isRetagged := func(e Migration) bool {
			return digestTag(e.Tag) == old.Tag && len(e.filled())+len(e.Deleted) > 0 &&
				!slices.ContainsFunc(e.moves(), old.isLike)
		}
		if a.isLike(old) && (isUntagged || isStandIn(old.Tag) ||
			slices.ContainsFunc(m.code.Migrations, isRetagged)) {
			return true
		}
	}
	if a.To != "" || slices.ContainsFunc(m.history.Moves, a.isLike) {
		return false
	}

	for _, c := range m.table.Names.Classes { // for a deletion that the history lacks
		if c.Deleted && c.Worker == m.Worker.Name && c.Export == a.From {
			return true
		}
	}
	return false
}

// misfit returns the advice for a step that does not fit the Worker's classes. Such a step may be
// the only sign that the list is old, so taking it out alone must not set off a later one.
func (m *migrator) misfit(edit string) string {
	if a, ok := m.firstLiveMove(m.pending); ok {
		edit = fmt.Sprintf("migration %q would %s, so first %s; if this one is new, %s", a.Tag, a,
			adviceOnOld, edit)
	}
	return m.remedy(edit)
}

// checkImplicit refuses to create a class for a binding whose objects are under another name.
func (m *migrator) checkImplicit(binding, class string) error {
	now, isVacated := m.successor(class)
	switch from := m.skippedRename(class); {
	case isVacated && m.c.offline:
		m.warn("class %s is renamed, but the binding %s names it; the deployment fails unless the "+
			"cluster has a new class of that name", class, binding)
	case now != "":
		return m.refuse("class %s is now %s, but the binding %s names it, and would get empty "+
			"objects; export and bind %[2]s, or rename it back to %[1]s", class, now, binding)
	case isVacated:
		return m.refuse("class %s was renamed and then deleted, but the binding %s names it; "+
			"remove the binding, or declare %[1]s as a new class", class, binding)
	case from != "":
		return m.refuse("the binding %s would get empty objects: the renaming of class %s to %s "+
			"stands among the applied migrations, but has not run; %s", binding, from, class,
			m.remedy("move it to a new migration at the end"))
	}
	return nil
}

// skippedRename returns the live class that the list renames to a missing one, or "".
func (m *migrator) skippedRename(class string) (from string) {
	for _, e := range m.code.Migrations {
		for _, a := range e.moves() {
			if a.To == class && m.before[a.From] != "" && m.isLive(a.From) {
				from = a.From
			}
		}
	}
	if !slices.Contains(classesAfter(m.code.Migrations), class) {
		return ""
	}
	return from
}

// checkDeclaredRename refuses a new name that exports deletes or renames. Entries of exports stay,
// so the next deployment would do that to the class which has just got the name.
func (m *migrator) checkDeclaredRename(from, to string) error {
	if state := m.code.Declared[to].State; state == "deleted" || state == "renamed" {
		return m.refuse("class %s cannot become %s, which has the state %s in exports; rename it "+
			"to a class that exports creates, and reuse a name only in a later deployment",
			from, to, state)
	}
	return nil
}

// checkDeclaredClass refuses to create a class under a vacated name while exports does not know of
// the renamed one, as after a revert.
func (m *migrator) checkDeclaredClass(class string) error {
	now, _ := m.successor(class)
	if _, isDeclared := m.code.Declared[now]; now == "" || isDeclared {
		return nil
	}
	return m.refuse(`class %s is now %s, and would get empty objects; to rename it back, add `+
		`%[2]q: {"type": "durable-object", "state": "renamed", "renamed_to": %[1]q} to exports`,
		class, now)
}
