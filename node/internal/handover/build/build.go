package build

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
)

// Request is the name of the request that a node answers with its Build.
const Request = "build"

// Build is what a node's program can do. It travels between nodes as msgpack.
type Build struct {
	Program string  `msgpack:"program"` // the program's version, for display
	Classes []Class `msgpack:"classes"` // sorted by name
}

// Class is one class of a program.
type Class struct {
	Name    string   `msgpack:"name"`
	State   int      `msgpack:"state"`   // see actor.StateVersion; 0: none
	Methods []string `msgpack:"methods"` // sorted
}

// New returns the build of a program that has the classes.
func New(program string, classes []actor.Class) *Build {
	b := &Build{Program: program}
	for _, class := range classes {
		c := hosting.ClassOf(class)
		b.Classes = append(b.Classes, Class{Name: c.Name(), State: c.StateVersion(),
			Methods: c.Methods()})
	}
	slices.SortFunc(b.Classes, func(c, d Class) int { return cmp.Compare(c.Name, d.Name) })
	return b
}

// class returns a class of the build; the zero Class if it has none of that name.
func (b *Build) class(name string) (c Class, ok bool) {
	if b == nil {
		return c, false
	}
	i := slices.IndexFunc(b.Classes, func(c Class) bool { return c.Name == name })
	if i < 0 {
		return c, false
	}
	return b.Classes[i], true
}

// Reads reports whether b can run objects that are stored in the given versions, by class.
func (b *Build) Reads(stored map[string]int) bool {
	for name, version := range stored {
		if c, _ := b.class(name); c.State < version {
			return false
		}
	}
	return true
}

// lacks reports whether other can do something that b cannot.
func (b *Build) lacks(other *Build) bool {
	return slices.ContainsFunc(other.Classes, func(theirs Class) bool {
		own, ok := b.class(theirs.Name)
		return !ok || own.State < theirs.State || len(missing(own.Methods, theirs.Methods)) > 0
	})
}

// missing returns the elements of want that are not in have.
func missing(have, want []string) (out []string) {
	for _, m := range want {
		if !slices.Contains(have, m) {
			out = append(out, m)
		}
	}
	return out
}

// MayTake reports whether a shard may go from a program to another one by rules 1 and 2. stored are
// the highest state versions in the shard, by class. to is nil if the node does not say what it can
// do.
func MayTake(from, to *Build, stored map[string]int) bool {
	if !to.Reads(stored) {
		return false
	}
	return to == nil || !to.lacks(from) || from.lacks(to)
}

// CanRun reports whether a program can run a method on all objects of a shard, for rule 3.
func (b *Build) CanRun(class, method string, stored map[string]int) bool {
	c, ok := b.class(class)
	return ok && slices.Contains(c.Methods, method) && b.Reads(stored)
}
