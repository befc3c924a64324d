package compat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Change is a difference in behaviour between two Settings.
type Change struct {
	Effect string // the new behaviour
	Undo   string // the flag that restores the old one, or a date if no flag does
}

// ListChanges returns what the runtime does differently under s than under old.
func (s Settings) ListChanges(old Settings) (changes []Change) {
	for _, f := range honoured {
		switch on := s.applies(f.name); {
		case on == old.applies(f.name):
		case on && f.opposite == "" && f.since == "":
			changes = append(changes, Change{f.ifOn, "flags without " + f.name})
		case on:
			changes = append(changes, Change{f.ifOn, cmp.Or(f.opposite, "a date before "+f.since)})
		default:
			changes = append(changes, Change{f.ifOff, f.name})
		}
	}
	return changes
}

// CheckFlag returns an error unless the runtime behaves as an entry of s.Flags asks.
func (s Settings) CheckFlag(name string) error {
	for _, f := range known {
		if name == f.opposite && slices.Contains(s.Flags, f.name) {
			return fmt.Errorf("the flag %s contradicts %s, and is ignored; remove one of them",
				name, f.name)
		}
		if name == f.name && !slices.Contains(alwaysOff, f) ||
			name == f.opposite && !slices.Contains(alwaysOn, f) {
			return nil
		}
	}
	return fmt.Errorf("the compatibility flag %q has no effect in Ringfence", name)
}

// ListOverrides returns the flags that the runtime applies against the date, if the code may depend
// on them. mentions reports whether the code contains a word. CheckFlag covers those in s.Flags.
func (s Settings) ListOverrides(mentions func(word string) bool) (names []string) {
	matters := func(f flag) bool {
		return !slices.Contains(s.Flags, f.name) && !slices.Contains(s.Flags, f.opposite) &&
			(f.signs == "*" || slices.ContainsFunc(strings.Fields(f.signs), mentions))
	}
	for _, f := range alwaysOn {
		if !s.Has(f.name) && matters(f) {
			names = append(names, f.name)
		}
	}
	for _, f := range alwaysOff {
		if s.Has(f.name) && matters(f) {
			names = append(names, f.opposite)
		}
	}
	return names
}
