package compat

import (
	"cmp"
	"slices"
)

// Settings are the compatibility_date and compatibility_flags of a Worker. A stored version may
// have neither, and then has the zero value.
type Settings struct {
	Date  string // as 2006-01-02, so that dates compare as strings
	Flags []string
}

// LatestDate is the last date on which a known flag changes.
const LatestDate = "2027-01-12"

// Settings without a date have the flags of defaultDate, except for those in undated. Never change
// either: stored versions would behave differently after an upgrade.
const defaultDate = "2026-06-01"

var undated = map[string]bool{"nodejs_compat": true, "enable_nodejs_global_timers": false}

type flag struct {
	name, opposite string // turn it on and off
	since          string // the date from which it is on; empty: none
	// From parentSince on, the flag is also on if its parent is.
	parent, parentSince string

	ifOn, ifOff string // the behaviour of an honoured flag
	// signs are words in code that may depend on a fixed flag, separated by spaces. "*" matches all
	// code.
	signs string
}

var known = slices.Concat(honoured, alwaysOn, alwaysOff)

var byName = func() map[string]*flag {
	all := make(map[string]*flag, len(known))
	for i, f := range known {
		all[f.name] = &known[i]
	}
	return all
}()

// Has reports whether the settings turn a flag on, whether or not the runtime honours it.
func (s Settings) Has(name string) bool {
	if slices.Contains(s.Flags, name) {
		return true
	}
	f := byName[name]
	if f == nil || slices.Contains(s.Flags, f.opposite) {
		return false
	}
	if on, ok := undated[name]; ok && s.Date == "" {
		return on
	}
	date := cmp.Or(s.Date, defaultDate)
	return f.since != "" && date >= f.since ||
		f.parent != "" && date >= f.parentSince && s.Has(f.parent)
}

// Enabled returns the known flags that are on for the runtime.
func (s Settings) Enabled() (names []string) {
	for _, f := range known {
		if s.applies(f.name) {
			names = append(names, f.name)
		}
	}
	return names
}

// applies is Has with one exception. Without Node.js compatibility, workerd has no process at all.
// Code that reads process.env there was written for Ringfence, and needs its variables.
func (s Settings) applies(name string) bool {
	if name == "nodejs_compat_populate_process_env" && !s.Has("nodejs_compat") &&
		!s.Has("nodejs_compat_v2") {
		return !slices.Contains(s.Flags, byName[name].opposite)
	}
	return s.Has(name)
}
